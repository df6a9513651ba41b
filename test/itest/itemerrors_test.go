package itest

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	kuborpc "github.com/ipfs/kubo/client/rpc"

	"github.com/underlay/underlay/test/testkit"
)

//go:embed testdata/itemerrors.mjs
var itemErrorsScript string

// itemError is a request of which a single item fails.
type itemError struct {
	line   string // the command, its arguments, and its options as name=value
	script string // the same call in JavaScript; empty if that client has none
	upload []byte
	says   string
	fails  bool // the whole command fails; otherwise the error is only in its output
}

// itemErrors has the commands that report errors for single items.
func itemErrors(absent, pinned string) []itemError {
	const stranger = "12D3KooWGzxzKZYveHXtpG6AsrUJBcWxHBFS2HsEoGTxrMLvKXtf"
	rootless := testkit.CAR([]cid.Cid{cid.MustParse(absent)}, nil)
	return []itemError{
		{line: "files/rm /none", script: "ipfs.files.rm('/none')", says: "does not exist", fails: true},
		{line: "files/rm /none /other", script: "ipfs.files.rm(['/none', '/other'])",
			says: "/none: file does not exist; /other: file does not exist", fails: true},
		{line: "files/rm /none encoding=text", says: "does not exist", fails: true},
		{line: "pin/ls stream=true " + pinned + " " + absent, says: "not pinned", fails: true,
			script: fmt.Sprintf("ipfs.pin.ls({paths: [%q, %q]})", pinned, absent)},
		{line: "ping " + stranger, script: fmt.Sprintf("ipfs.ping(%q)", stranger),
			says: "lookup failed", fails: true},
		{line: "routing/findpeer " + stranger, says: "not found", fails: true,
			script: fmt.Sprintf("ipfs.routing.findPeer(%q)", stranger)},
		{line: "stats/dht lan other", says: "unknown dht", fails: true},
		{line: "swarm/peering/rm " + stranger + " other", says: "peer ID", fails: true},
		{line: "block/rm " + pinned, script: fmt.Sprintf("ipfs.block.rm(%q)", pinned), says: "pinned"},
		{line: "pin/verify", says: `"Err":`},
		{line: "refs offline=true " + absent, says: absent,
			script: fmt.Sprintf("ipfs.refs(%q, {offline: true})", absent)},
		{line: "cid/format other", says: "invalid cid"},
		{line: "cid/base32 other", says: "invalid cid"},
		{line: "cid/inspect other", says: "errorMsg"},
		{line: "filestore/ls other", says: "other: invalid"},
		{line: "filestore/verify other", says: "other: invalid"},
		{line: "dag/import", upload: rootless, says: "could not find",
			script: fmt.Sprintf("ipfs.dag.import([Buffer.from('%x', 'hex')])", rootless)},
	}
}

// itemOutcome is the error of a call, or else its output.
type itemOutcome struct {
	Failed bool
	Text   string
}

// Behind a proxy that drops trailers, stock clients get the error of each item in a whole response.
// packages is a directory with kubo-rpc-client.
func testItemErrors(t *testing.T, c *Cluster, packages string) {
	p := c.Leader()
	other, last := c.Others(p)[0], c.Others(p)[1]
	ways := []clientRoute{{name: "nginx", api: nginxBefore(t, p).API},
		{name: "nginx and forwarded", api: nginxBefore(t, other).API, peer: p.ID},
		{name: "the endpoint", api: c.Endpoint.API, peer: p.ID}}
	pinned := p.mustAdd(t, []byte("pinned"), "cid-version=1")
	unfetchable := p.REST + "/pins/QmY7Yh4UquoXHLPFo2XbhXkhBvFoPwmQUSa92pxnxjQuPU"
	c.must(p.Do(http.MethodPost, unfetchable))
	checkItemErrors(t, packages, ways, itemErrors(testkit.BlockCID("absent"), pinned))
	c.must(p.Do(http.MethodDelete, unfetchable))
	for _, w := range ways {
		storeCorruptBlock(t, p, []byte("corrupt through "+w.name)) // the first read drops it
		checkItemErrors(t, packages, []clientRoute{w},
			[]itemError{{line: "repo/verify", says: "was corrupt", fails: true}})
	}

	cmd := exec.Command(Kubo(t), "--api", Multiaddr(ways[1].api), "files", "rm", "/none")
	cmd.Env = c.shell().env
	if out, err := cmd.CombinedOutput(); err == nil || !bytes.Contains(out, []byte("not exist")) ||
		bytes.Contains(out, []byte("EOF")) {
		t.Errorf("ipfs files rm: %v, %s", err, out)
	}

	c.Stop(last)
	checkItemErrors(t, packages, ways[:1], []itemError{{line: "repo/gc stream-errors=true",
		script: "ipfs.repo.gc({streamErrors: true})", says: last.ID, fails: true}})
}

// storeCorruptBlock stores a block without a pin, and flips one of its bits on the disk.
func storeCorruptBlock(t *testing.T, p *Peer, content []byte) {
	p.mustPut(t, content)
	err := filepath.WalkDir(p.dir, func(name string, _ fs.DirEntry, _ error) error {
		if !strings.Contains(name, "/ipfs/packs/") {
			return nil
		}
		raw, _ := os.ReadFile(name) // fails for a directory
		if at := bytes.Index(raw, content); at >= 0 {
			return flipBit(name, int64(at), 1)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func checkItemErrors(t *testing.T, packages string, ways []clientRoute, rows []itemError) {
	var calls []map[string]string
	var checks []func(string, itemOutcome)
	for _, row := range rows {
		for _, w := range ways {
			check := func(client string, got itemOutcome) {
				if got.Failed != row.fails || !strings.Contains(got.Text, row.says) {
					t.Errorf("%s, %s, %s: %+v, want %t and %q", row.line, w.name, client, got, row.fails,
						row.says)
				}
			}
			out, err := row.call(t.Context(), w)
			if err != nil {
				out = []byte(err.Error())
			}
			check("Go", itemOutcome{err != nil, string(out)})
			if row.script != "" {
				calls = append(calls, map[string]string{"URL": w.api, "Peer": w.peer, "Code": row.script})
				checks = append(checks, check)
			}
		}
	}
	if calls == nil {
		return
	}
	list, _ := json.Marshal(calls) // strings always encode
	cmd := exec.Command("node", "--input-type=module", "-", string(list))
	cmd.Dir, cmd.Stdin, cmd.Stderr = packages, strings.NewReader(itemErrorsScript), t.Output()
	out, err := cmd.Output()
	var outcomes []itemOutcome
	if err != nil || json.Unmarshal(out, &outcomes) != nil || len(outcomes) != len(checks) {
		t.Fatalf("node: %v\n%s", err, out)
	}
	for i, check := range checks {
		check("JavaScript", outcomes[i])
	}
}

// call sends the request with kubo's client for Go.
func (e itemError) call(ctx context.Context, w clientRoute) ([]byte, error) {
	client, err := kuborpc.NewURLApiWithClient(w.api, newClient())
	if err != nil {
		return nil, err
	}
	words := strings.Fields(e.line)
	request := client.Request(words[0]).Header(peerHeader, w.peer)
	for _, word := range words[1:] {
		if name, value, ok := strings.Cut(word, "="); ok {
			request.Option(name, value)
		} else {
			request.Arguments(word)
		}
	}
	if e.upload != nil {
		request.FileBody(bytes.NewReader(e.upload))
	}
	resp, err := request.Send(ctx)
	if err != nil {
		return nil, err
	}
	if resp.Error != nil {
		return nil, resp.Error
	}
	defer resp.Close()
	return io.ReadAll(resp.Output)
}
