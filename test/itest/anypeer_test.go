package itest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/test/testkit"
)

// blockCommand is a command that reads blocks. In its lines, $root is a folder with the file
// sub/file, and $file is that file. $pin is a pin of other content.
type blockCommand struct {
	line   string
	want   string // a part of its output
	before string // runs first, for each peer
	after  string
}

// blockCommands has a row for each command that reads the blocks of its arguments.
func blockCommands() []blockCommand {
	const sub, file = "/ipfs/$root/sub", "/ipfs/$root/sub/file"
	return []blockCommand{
		{line: "block/get " + file, want: "content"}, {line: "block/stat " + file, want: "$file"},
		{line: "cat " + file, want: "content"}, {line: "cat $file", want: "content"},
		{line: "get " + file, want: "content"}, {line: "ls " + sub, want: "$file"},
		{line: "refs recursive=true " + sub, want: "$file"}, {line: "resolve " + file, want: "$file"},
		{line: "dag/export $root", want: "content"}, {line: "dag/get " + sub, want: "$file"},
		{line: "dag/resolve " + file, want: "$file"},
		{line: "dag/stat progress=false $root", want: `"NumBlocks":3`},
		{line: "object/diff " + sub + " $root", want: "$file"},
		{line: "object/patch/add-link $root copy " + file, want: "Hash"},
		{line: "object/patch/rm-link " + sub + " file", want: "Hash"},
		{line: "files/stat " + file, want: "$file"},
		{line: "files/stat with-local=true " + sub, want: `"Local":true`},
		{line: "files/cp " + sub + " /$root", after: "files/rm recursive=true /$root"},
		{line: "pin/add " + file, want: "$file", after: "pin/rm $file"},
		{line: "pin/update unpin=false $pin " + file, want: "$file", after: "pin/rm $file"},
		{line: "pin/ls " + file, want: "$file", before: "pin/add $file"},
		{line: "pin/rm " + file, want: "$file", before: "pin/add $file"},
		{line: "name/publish key=anypeer allow-offline=true " + sub, want: sub},
	}
}

// verdicts lists the commands that are not in blockCommands, each under the reason. A name covers
// its subcommands only if it ends with a slash.
func verdicts() map[string]string {
	return map[string]string{
		"uses only its input": `add block/put dag/put cid/ commands commands/ multibase/ name/inspect`,
		"kubo has removed it": `object/data object/get object/links object/new object/put object/stat
			object/patch/append-data object/patch/set-data`,
		"kubo runs it only in the client": `config/edit daemon init diag/datastore/ key/export
			key/rotate repo/migrate update update/`,
		"uses the replicated files": `files/chcid files/chmod files/chroot files/flush files/ls
			files/mkdir files/mv files/read files/rm files/touch files/write`,
		"uses the replicated keys or settings": `key/gen key/import key/list key/ls key/rename key/rm
			key/sign key/verify bootstrap/ config/profile/apply config/replace pin/remote/ls
			pin/remote/rm pin/remote/service/ swarm/filters/`,
		"see checkListsOfBlocks":           `block/rm dag/import pin/verify refs/local repo/ls`,
		"runs on all peers":                `repo/gc repo/stat stats/repo`,
		"see testProvideElsewhere":         `provide/once routing/provide`,
		"see testOriginsHoldTheContent":    `pin/remote/add`,
		"see testStoredRecordsApplyAtOnce": `name/get name/put name/resolve routing/get routing/put`,
		"runs on every member or on the agreed one; see TestOneNodeTowardsTheNetwork": `
			bitswap/wantlist config/show id name/pubsub/ p2p/ ping pubsub/ routing/findpeer swarm/addrs/
			swarm/connect swarm/disconnect swarm/peering/ swarm/peers`,
		"describes one peer, as the manual says": `bitswap/ledger bitswap/reprovide bitswap/stat dht/
			diag/cmds/ diag/healthy diag/profile diag/sys filestore/ log/ mount provide/clear
			provide/stat repo/verify repo/version routing/findprovs routing/reprovide shutdown
			stats/bitswap stats/bw stats/dht stats/provide stats/reprovide swarm/resources version/`,
	}
}

// Each command gives the same answer on every peer for content that only one peer has. Offline, it
// also fails at once for content that no peer has.
func testAnswersDoNotDependOnThePeer(t *testing.T, c *Cluster) {
	checkVerdicts(t, c.Peers[0])
	c.must(c.Peers[0].RPC("key/gen", "anypeer"))
	pin := c.add(c.Peers[0], []byte("the old side of pin/update"), "")
	holders, stores := c.Others(c.Leader()), waysToStore() // the leader runs changes of the files
	for i, command := range blockCommands() {
		for j, mode := range []string{"offline=false", "offline=true", "local=true"} {
			for k := range testkit.Scaled(1, len(stores)) {
				folder, holder := newFolder(t, fmt.Sprint(i, j, k)), holders[i%len(holders)]
				stores[(i+j+k)%len(stores)](c, holder, folder)
				command.check(c, holder, mode, folder.names(pin))
			}
		}
		absent := newFolder(t, "absent").names(pin)
		_, err := holders[0].runLine(absent.Replace(command.line) + " offline=true")
		if !strings.Contains(fmt.Sprint(err), "not found locally") {
			t.Errorf("%s, offline and of absent content: %v, want it not found", command.line, err)
		}
	}
	checkListsOfBlocks(t, c)
	c.must(c.Peers[0].RPC("key/rm", "anypeer"))
}

// check runs the command on each peer. The holder is the last, so that it cannot help the others.
func (b blockCommand) check(c *Cluster, holder *Peer, mode string, names *strings.Replacer) {
	var answers []string
	for _, p := range append(c.Others(holder), holder) {
		c.must(p.runLine(names.Replace(b.before)))
		got, err := p.runLine(names.Replace(b.line) + " " + mode)
		if err != nil || !strings.Contains(got, names.Replace(b.want)) {
			c.t.Errorf("%s %s on %s, with the content on %s: %q, %v", b.line, mode, p.Name, holder.Name,
				got, err)
			return
		}
		c.must(p.runLine(names.Replace(b.after)))
		answers = append(answers, got)
	}
	if len(slices.Compact(answers)) > 1 && !strings.HasPrefix(b.line, "get ") { // a TAR has the time
		c.t.Errorf("%s %s depends on the peer: %q", b.line, mode, answers)
	}
}

// runLine runs a command with its arguments, unless the line is empty. The timeout ends a search.
func (p *Peer) runLine(line string) (string, error) {
	words := strings.Fields(line)
	if len(words) == 0 {
		return "", nil
	}
	return p.RPC(words[0], append(words[1:], "timeout=30s")...)
}

// checkListsOfBlocks covers the commands that take no path.
func checkListsOfBlocks(t *testing.T, c *Cluster) {
	holder := c.Peers[0]
	for _, p := range c.Others(holder) {
		kept, loose := newFolder(t, "kept "+p.Name), newFolder(t, "loose "+p.Name)
		pinOneCopy(c, holder, kept)
		putBlocks(c, holder, loose)
		file, root := loose[0].Cid().String(), loose[2].Cid().String()
		c.must(nil, p.reads(file, "refs/local"))
		c.must(nil, p.reads(file, "repo/ls"))
		c.must(nil, p.reads(kept[2].Cid().String()+`","Ok":true`, "pin/verify", "verbose=true"))
		c.must(nil, p.reads("pinned", "block/rm", kept[0].Cid().String()))
		got, err := p.Upload("dag/import", testkit.CAR([]cid.Cid{loose[2].Cid()}, nil))
		if err != nil || !strings.Contains(string(got), root+`"},"PinErrorMsg":""`) {
			t.Errorf("dag/import on %s of a root that is on %s: %s, %v", p.Name, holder.Name, got, err)
		}
	}
}

// checkVerdicts fails for a command that is in neither table.
func checkVerdicts(t *testing.T, p *Peer) {
	type command struct {
		Name        string
		Subcommands []command
	}
	var root command
	out, err := p.RPC("commands")
	testkit.Must(t, err)
	testkit.Must(t, json.Unmarshal([]byte(out), &root))
	judged := strings.Fields(strings.Join(slices.Collect(maps.Values(verdicts())), " "))
	for _, row := range blockCommands() {
		judged = append(judged, strings.Fields(row.line)[0])
	}
	var walk func(prefix string, below []command)
	walk = func(prefix string, below []command) {
		for _, c := range below {
			name := prefix + c.Name
			walk(name+"/", c.Subcommands)
			if len(c.Subcommands) == 0 && !slices.ContainsFunc(judged, func(known string) bool {
				return known == name || strings.HasSuffix(known, "/") && strings.HasPrefix(name, known)
			}) {
				t.Errorf("does the answer of %s depend on the peer? Add it to blockCommands or verdicts", name)
			}
		}
	}
	walk("", root.Subcommands)
}

// smallFolder has the blocks of sub/file, of sub, and of the root.
type smallFolder [3]ipld.Node

func newFolder(t *testing.T, seed string) smallFolder {
	f := smallFolder{merkledag.NewRawNode([]byte("content for any peer " + seed))}
	for i, name := range []string{"file", "sub"} {
		dir := unixfs.EmptyDirNode()
		testkit.Must(t, dir.SetCidBuilder(merkledag.V1CidPrefix()))
		testkit.Must(t, dir.AddNodeLink(name, f[i]))
		f[i+1] = dir
	}
	return f
}

func (f smallFolder) names(pin string) *strings.Replacer {
	return strings.NewReplacer("$root", f[2].Cid().String(), "$file", f[0].Cid().String(), "$pin", pin)
}

// waysToStore returns the ways to give content to only one peer.
func waysToStore() []func(*Cluster, *Peer, smallFolder) {
	return []func(*Cluster, *Peer, smallFolder){putBlocks, addUnpinned, pinOneCopy}
}

func putBlocks(c *Cluster, p *Peer, f smallFolder) {
	p.mustPut(c.t, f[0].RawData())
	for _, dir := range f[1:] {
		c.must(p.Upload("block/put?cid-codec=dag-pb", dir.RawData()))
	}
}

func addUnpinned(c *Cluster, p *Peer, f smallFolder) {
	form := "--b\r\nContent-Disposition: form-data; name=file; filename=\"sub%2Ffile\"\r\n\r\n" +
		string(f[0].RawData()) + "\r\n--b--\r\n"
	c.must(p.send(http.MethodPost, p.API+"/api/v0/add?pin=false&cid-version=1&wrap-with-directory",
		strings.NewReader(form), "multipart/form-data; boundary=b"))
}

func pinOneCopy(c *Cluster, p *Peer, f smallFolder) {
	putBlocks(c, p, f)
	root := f[2].Cid().String()
	c.must(p.Do(http.MethodPost, "/pins/"+root+"?replication=1&user-allocations="+p.ID))
}
