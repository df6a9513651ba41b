package stock

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/boxo/pinning/pinner/dspinner"
	"github.com/ipfs/go-cid"
	levelds "github.com/ipfs/go-ds-leveldb"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// repo is the repository of a kubo that is never online. ADOPT_KUBO may name another version's
// program.
type repo struct {
	t   *testing.T
	dir string
}

func newRepo(t *testing.T, store string) repo {
	t.Helper()
	r := repo{t, filepath.Join(t.TempDir(), "ipfs")}
	r.ipfs("", "init", "--profile=test,"+store)
	return r
}

func (r repo) ipfs(input string, args ...string) string {
	r.t.Helper()
	cmd := exec.Command(cmp.Or(os.Getenv("ADOPT_KUBO"), itest.Kubo(r.t)),
		append([]string{"--offline"}, args...)...)
	var notes strings.Builder
	cmd.Env = []string{"IPFS_PATH=" + r.dir, "IPFS_TELEMETRY=off", "HOME=" + filepath.Dir(r.dir)}
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &notes
	out, err := cmd.Output()
	if err != nil {
		r.t.Fatalf("ipfs %v: %v: %s", args, err, &notes)
	}
	return strings.TrimSpace(string(out))
}

func (r repo) blockFile(c cid.Cid) string {
	name := dshelp.MultihashToDsKey(c.Hash()).String()[1:]
	return filepath.Join(r.dir, "blocks", name[len(name)-3:len(name)-1], name+".data")
}

// fill adds named pins with kubo's own pinner. Its command would take a process for each.
func (r repo) fill(pins, blocksEach, blockBytes int) (roots []string) {
	t, ctx := r.t, r.t.Context()
	db, err := levelds.NewDatastore(filepath.Join(r.dir, "datastore"), &levelds.Options{NoSync: true})
	testkit.Must(t, err)
	defer db.Close()
	pinner, err := dspinner.New(ctx, db, nil)
	testkit.Must(t, err)
	pinner.SetAutosync(false)
	put := func(node ipld.Node) ipld.Node {
		testkit.Must(t, os.MkdirAll(filepath.Dir(r.blockFile(node.Cid())), 0o700))
		testkit.WriteFile(t, r.blockFile(node.Cid()), node.RawData())
		return node
	}
	for i := range pins {
		dir := unixfs.EmptyDirNode()
		for j := 1; j < blocksEach; j++ {
			data := make([]byte, blockBytes)
			copy(data, fmt.Sprint(i, j))
			testkit.Must(t, dir.AddNodeLink(fmt.Sprint(j), put(merkledag.NewRawNode(data))))
		}
		testkit.Must(t, pinner.PinWithMode(ctx, put(dir).Cid(), pin.Recursive, fmt.Sprint("folder ", i)))
		roots = append(roots, dir.Cid().String())
	}
	testkit.Must(t, pinner.Flush(ctx))
	return roots
}

// state describes every file, so that any write shows.
func (r repo) state() string {
	var all strings.Builder
	testkit.Must(r.t, filepath.Walk(r.dir, func(name string, info fs.FileInfo, err error) error {
		if err == nil {
			fmt.Fprintln(&all, name, info.Size(), info.ModTime())
		}
		return err
	}))
	return all.String()
}

// commandOutputs returns the sorted output of the commands that must not notice an adoption.
func commandOutputs(ipfs func(args ...string) string, name string) (all []string) {
	for _, command := range []string{"pin ls --names -t recursive", "pin ls --names -t direct",
		"files ls -l /", "files read /docs/a.txt", "key list -l", "name resolve " + name,
		"config Ipns.RecordLifetime"} {
		for line := range strings.Lines(ipfs(strings.Fields(command)...)) {
			all = append(all, command+": "+strings.TrimSpace(line))
		}
	}
	slices.Sort(all)
	return all
}

// ADOPT_PINS, ADOPT_BLOCKS (of each pin), ADOPT_BYTES (of each block) and ADOPT_PEERS set the size.
func TestAdoptRepository(t *testing.T) {
	old := newRepo(t, "flatfs")
	roots := old.fill(testkit.EnvInt(t, "ADOPT_PINS", 20), testkit.EnvInt(t, "ADOPT_BLOCKS", 20),
		testkit.EnvInt(t, "ADOPT_BYTES", 100))
	old.ipfs("", "pin", "add", "-r=false", "--name=one block", old.ipfs("direct", "block", "put"))
	old.ipfs("in the files", "files", "write", "--create", "--parents", "/docs/a.txt")
	old.ipfs("", "config", "Ipns.RecordLifetime", "72h")
	name := old.ipfs("", "key", "gen", "site")
	old.ipfs("", "name", "publish", "--allow-offline", "--key=site", roots[0])
	old.ipfs("", "name", "publish", "--allow-offline", roots[1]) // older versions do so at init
	before := commandOutputs(func(args ...string) string { return old.ipfs("", args...) }, name)
	identity, untouched := old.ipfs("", "config", "Identity.PeerID"), old.state()

	c := itest.Start(t, "--peers", fmt.Sprint(testkit.EnvInt(t, "ADOPT_PEERS", 2)))
	p, last := c.Peers[0], c.Peers[len(c.Peers)-1]
	op := operator{t: t, on: p}
	pins := strings.Count(strings.Join(before, "\n"), "pin ls")
	all := fmt.Sprintf("%d pins, 1 item of the files, 2 keys, 2 names, 1 setting", pins)
	measure(t, p, "dry run", func() { op.move(all, "adopt", "--dry-run", old.dir) })
	op.move("only blocks", "adopt", "--blocks-only", old.dir)
	stop := keepReading(t, c.Peers, roots)
	measure(t, p, "adoption", func() { op.move(all, "adopt", old.dir) })
	after := commandOutputs(func(args ...string) string {
		return itest.IPFS(t, append([]string{"--api", itest.Multiaddr(last.API)}, args...)...)
	}, name)
	if !slices.Equal(before, after) {
		t.Errorf("kubo answered\n%.5000s\nand the cluster answers\n%.5000s", strings.Join(before, "\n"),
			strings.Join(after, "\n"))
	}
	op.move(fmt.Sprintf("%s, %d of them there already", all, pins+6), "adopt", old.dir)
	op.must("gc")
	if packed, err := p.NodeRPC("refs/local"); err != nil || strings.Count(packed, "\n") > 9 {
		t.Errorf("blocks were copied: %v %.500s", err, packed)
	}
	measure(t, p, "release", func() { op.move("only blocks", "adopt", "--release", old.dir) })
	stop()
	if old.state() != untouched {
		t.Error("the repository has changed")
	}
	testkit.Must(t, os.RemoveAll(old.dir))
	c.KillAll(c.Peers...)
	c.RestartReady(c.Peers...)
	expectWhole(t, p, roots)
	if id, err := p.NodeRPC("id"); err != nil || strings.Contains(id, "/p2p/"+identity) {
		t.Errorf("the node has the identity of the old one: %v %s", err, id)
	}
}

// expectWhole checks that a peer itself has all blocks.
func expectWhole(t *testing.T, p *itest.Peer, roots []string) {
	t.Helper()
	for some := range slices.Chunk(roots, 100) {
		refs, err := p.NodeRPC("refs", append(some, "offline=true", "recursive=true")...)
		if err != nil || strings.Contains(refs, "could not find") {
			t.Fatalf("blocks are missing: %v %.500s", err, refs)
		}
	}
}

func TestAdoptEveryDatastore(t *testing.T) {
	c := itest.Start(t, "--peers", "1")
	op := operator{t: t, on: c.Peers[0]}
	for _, store := range []string{"pebbleds", "badgerds", "levelds", "flatfs"} {
		old := newRepo(t, strings.Replace(store, "levelds", "flatfs", 1))
		if store == "levelds" { // it has no profile
			old.ipfs("", "config", "--json", "Datastore.Spec", `{"type":"levelds","path":"all"}`)
			writeFile(t, old.dir, "datastore_spec", []byte(`{"path":"all","type":"levelds"}`))
		}
		root := old.ipfs("stored in "+store, "add", "-Q", "--chunker=size-4")
		untouched := old.state()
		m := op.move("", "adopt", old.dir)
		if renamed := strings.Contains(m.Notes[0], "called self-"); len(m.Problems) > 0 || m.Keys != 1 ||
			renamed != (store != "pebbleds") || renamed != (len(m.Warnings) == 1) {
			t.Errorf("%s: got %+v; only the first key may become self", store, m)
		}
		testkit.Must(t, op.on.PinnedOn(root, 1))
		op.move("only blocks", "adopt", "--release", old.dir)
		if got, err := op.on.RPC("cat", root); got != "stored in "+store || old.state() != untouched {
			t.Errorf("%s: got %q, %v, or the repository has changed", store, got, err)
		}
	}
	adoptEarlierVersions(t, op)
	releaseListsLosses(t, op)
	releaseDamaged(t, op)

	old := newRepo(t, "flatfs")
	roots := old.fill(3, 2, 20)
	testkit.Must(t, os.Remove(old.blockFile(cid.MustParse(roots[0]))))
	other := testkit.ReadFile(t, old.blockFile(cid.MustParse(roots[2])))
	testkit.WriteFile(t, old.blockFile(cid.MustParse(roots[1])), other)
	for _, how := range []string{"--dry-run", "--patience=5s"} {
		if m := op.move("", "adopt", how, old.dir); m.Incomplete != 2 || m.Refused != 0 {
			t.Errorf("%s with a missing and a damaged block: got %+v", how, m)
		}
	}
	c.Stop(op.on) // a kill may lose the latest local pins
	testkit.Must(t, os.Rename(old.dir, old.dir+".moved"))
	c.RestartReady(op.on)
	op.fails("is missing", "adopt", "--release", old.dir)
	op.move("2 incomplete", "adopt", "--release", "--lost", old.dir) // one is from releaseDamaged
	writeFile(t, old.dir+".moved", "version", []byte("11\n"))
	op.fails("migrate it", "adopt", old.dir+".moved")
}

// releaseListsLosses releases a repository with content that the cluster has not taken.
func releaseListsLosses(t *testing.T, op operator) {
	old := newRepo(t, "flatfs")
	root := old.fill(1, 2, 30)[0]
	old.ipfs("", "key", "gen", "left")
	old.ipfs("theirs", "files", "write", "--create", "/both")
	testkit.Must(t, op.on.WriteFile("/both", []byte("ours")))
	refused := func(lacks string) {
		t.Helper()
		op.fails("nothing was released, because the cluster lacks "+lacks, "adopt", "--release", old.dir)
	}
	release := func(deletable bool, flags ...string) {
		t.Helper()
		m := op.move("only blocks", append([]string{"adopt", "--release", old.dir}, flags...)...)
		if strings.Contains(fmt.Sprint(m.Notes), "may delete") != deletable {
			t.Errorf("got the notes %q with the flags %q", m.Notes, flags)
		}
	}
	op.move("only blocks", "adopt", "--blocks-only", old.dir)
	refused("3 items")
	m := op.move("2 pins, 2 keys, 1 of them there already, 1 refused", "adopt", old.dir)
	refused("1 item")
	op.must("pin", "add", "--wait", m.Problems[0].What)
	release(true)

	old.ipfs("", "files", "rm", "/both")
	op.move("2 pins, 2 keys, 4 of them there already", "adopt", old.dir)
	op.must("pin", "rm", root)
	refused("1 item")
	release(false, "--lost")
}

// releaseDamaged releases a repository with a damaged leaf, which an adoption does not read.
func releaseDamaged(t *testing.T, op operator) {
	old := newRepo(t, "flatfs")
	root := old.fill(1, 2, 40)[0]
	leaf := cid.MustParse(old.ipfs("", "refs", root))
	testkit.WriteFile(t, old.blockFile(leaf), "damaged")
	op.move("2 pins, 1 key, 1 of them there already", "adopt", old.dir)
	testkit.Must(t, os.Rename(old.dir, old.dir+".away"))
	op.fails("is missing", "adopt", "--release", old.dir)
	testkit.Must(t, os.Rename(old.dir+".away", old.dir))
	m := op.move("1 incomplete, 1 refused", "adopt", "--release", old.dir)
	if m.Problems[1].What != root || strings.Contains(fmt.Sprint(m.Notes), "may delete") ||
		op.on.PinnedOn(root, 1) == nil {
		t.Errorf("the damaged pin is not named, or counts as held: %+v", m)
	}
}

// The peer is killed at ADOPT_KILLS moments of an adoption and as many of a release.
func TestAdoptionSurvivesKills(t *testing.T) {
	kills, old := testkit.EnvInt(t, "ADOPT_KILLS", 1), newRepo(t, "flatfs")
	roots := old.fill(1500*kills, 2, 100)
	c := itest.Start(t, "--peers", "1")
	op := operator{t: t, on: c.Peers[0]}
	rest, err := client.New(client.Options{URL: op.on.API})
	testkit.Must(t, err)
	defer rest.Close()
	for _, release := range []bool{false, true} {
		m, err := rest.StartMove(t.Context(), api.MoveRequest{From: old.dir, Release: release})
		testkit.Must(t, err)
		for n := range kills {
			done, command := 0, []string{"pin/ls", "type=recursive", "stream=true"}
			if release {
				command = []string{"refs/local"}
			}
			itest.Eventually(t, 2*time.Minute, func() error {
				lines, err := op.on.NodeRPC(command[0], command[1:]...)
				if done = strings.Count(lines, "\n"); done < 10+n*len(roots)/(2*kills) {
					return fmt.Errorf("%s has %d lines: %v", command[0], done, err)
				}
				return nil
			})
			c.Kill(op.on)
			t.Logf("killed when %s had %d lines", command[0], done)
			c.RestartReady(op.on)
		}
		m = op.move("", "moves", m.ID)
		t.Logf("the last attempt found %d items done, and copied %d bytes", m.Known, m.Bytes)
	}
	testkit.Must(t, os.RemoveAll(old.dir))
	names, err := op.on.RPC("pin/ls", "names=true", "type=recursive")
	if n := strings.Count(names, `"folder `); err != nil || n != len(roots) {
		t.Errorf("got %d pins, want %d: %v", n, len(roots), err)
	}
	if keys, err := op.on.RPC("key/list"); err != nil || strings.Count(keys, `"Name"`) != 1 {
		t.Errorf("got the keys %s, want only self: %v", keys, err)
	}
	expectWhole(t, op.on, roots)
}
