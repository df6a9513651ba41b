package itest

import (
	"bytes"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// rpcLine is RPC for a command with its arguments and options, separated by spaces.
func (p *Peer) rpcLine(line string) (string, error) {
	words := strings.Fields(line)
	return p.RPC(words[0], words[1:]...)
}

// linkCommands returns the commands whose output depends only on the links and sizes of a file.
func linkCommands(files coldFiles) []string {
	return []string{
		"refs " + files.shared,
		"refs recursive=true " + files.shared,
		"refs recursive=true unique=true edges=true " + files.shared,
		"dag/stat progress=false " + files.shared,
		"block/stat " + files.leaf,
		"files/stat with-local=true /ipfs/" + files.shared,
	}
}

// checkLinkRequests counts the requests of the commands that need no content. They read no block,
// and ask at most once whether each object exists.
func (c coldReaders) checkLinkRequests(t *testing.T, files coldFiles) {
	const ofFile, ofAll = 10, 60 // objects, with a margin for the peers' own requests
	const absent = "bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku"
	type row struct {
		through  *Peer
		command  string
		requests int
		output   string // empty: any
	}
	rows := []row{
		{c.holder, "pin/verify", ofAll, ""},
		{c.other, "pin/verify", ofAll, ""},
		{c.holder, "pin/verify peer=" + c.holder.ID, ofAll, ""},
		{c.holder, "block/rm force=true " + absent, ofFile, ""},
		{c.holder, "block/rm force=true " + absent + " peer=" + c.holder.ID, ofFile, ""},
		{c.holder, "pin/ls type=indirect", ofFile, ""},
		{c.other, "pin/ls type=indirect", ofFile, ""},
		{c.holder, "refs recursive=true " + files.tiny, ofFile, ""},
		{c.holder, "dag/stat " + files.forGet, ofFile, ""},
		{c.holder, "ls " + files.forVisitors[4], ofFile, ""},
		{c.holder, "pin/rm " + files.forGet, ofFile, ""},
		{c.holder, "pin/add " + files.forGet, ofFile, ""},
		{c.holder, "pin/rm " + files.forGet, ofFile, ""},
		{c.holder, "pin/update unpin=false " + files.shared + " " + files.forGet, ofFile, ""},
	}
	for _, command := range linkCommands(files) {
		want := files.outputs[command]
		rows = append(rows, row{c.holder, command, ofFile, want},
			row{c.holder, command + " offline=true", ofFile, want},
			row{c.other, command + " offline=true", ofFile, want})
	}
	for _, r := range rows {
		c.watch.take()
		got, err := r.through.rpcLine(r.command)
		if use := c.watch.take(); err != nil || use.gets > 0 || use.all > r.requests {
			t.Errorf("%s, %s: got %+v, %v; want no GET, and at most %d requests", r.through.Name,
				r.command, use, err, r.requests)
		}
		if r.output != "" && got != r.output || strings.Contains(got, "BadNodes") {
			t.Errorf("%s, %s: got %s, want %s", r.through.Name, r.command, got, r.output)
		}
	}
}

// checkRootIsWhole runs the one command that needs the content of a leaf and the links of others.
func (c coldReaders) checkRootIsWhole(t *testing.T, files coldFiles) {
	for _, p := range []*Peer{c.holder, c.other} {
		got, err := p.rpcLine("files/stat with-local=true offline=true /ipfs/" + files.oneBlock)
		if err != nil || !strings.Contains(got, `"Size":1000,`) {
			t.Errorf("%s: got %s, %v; want the size of the file", p.Name, got, err)
		}
	}
}

// checkMissingLeaf deletes the object of a leaf. No placeholder may stand for it afterwards.
// The leaf is of dag-pb, because kubo's pin/verify skips raw blocks.
func (c coldReaders) checkMissingLeaf(t *testing.T, files coldFiles) {
	leaf, err := c.holder.RPC("dag/export", files.toLose) // which is not cached
	testkit.Must(t, err)
	for _, key := range files.bucket.List("") {
		if object, _ := files.bucket.Get(key); bytes.Contains(object, []byte(leaf[len(leaf)-100:])) {
			files.bucket.Delete(key)
		}
	}
	if _, err := c.holder.RPC("cat", files.toLose, "offline=true"); err == nil {
		t.Fatal("the leaf is still readable")
	}
	for _, p := range []*Peer{c.holder, c.other} {
		if got, err := p.RPC("pin/verify"); !strings.Contains(got, files.toLose) {
			t.Errorf("%s, pin verify: got %q, %v", p.Name, got, err)
		}
		if got, err := p.RPC("block/stat", files.toLose, "offline=true"); err == nil {
			t.Errorf("%s, block stat: got %s", p.Name, got)
		}
	}
}
