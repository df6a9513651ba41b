package itest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// A pin of "underlay add" gets the name of its file, unless it has a name.
func testAddNamesItsPins(t *testing.T, c *Cluster) {
	u := c.shell()
	for _, name := range []string{"picture.jpg", "notes.txt", "caf\xe9.txt"} {
		c.must(nil, os.WriteFile(filepath.Join(u.dir, name), []byte("content of "+name), 0o600))
	}
	for _, row := range []struct{ args, want string }{
		{"picture.jpg notes.txt", "picture.jpg,notes.txt"},
		{"--name=holiday picture.jpg", "holiday"},
		{"picture.jpg", "holiday"},
		{"--wrap notes.txt picture.jpg", "notes.txt and 1 more"},
		{"caf\xe9.txt", "caf\ufffd.txt"},
		{"-", ""},
	} {
		var names []string
		added := u.run("content without a name", strings.Fields("add -q "+row.args)...)
		for cid := range strings.FieldsSeq(added.stdout) {
			var pin clusterapi.Pin
			c.must(nil, c.Peers[1].get("/allocations/"+cid, &pin))
			names = append(names, pin.Name)
		}
		if got := strings.Join(names, ","); added.code != 0 || got != row.want {
			t.Errorf("add %s: got the names %q, want %q: %+v", row.args, got, row.want, added)
		}
	}
}

// A chosen name wins over the names of files, in any order, but removes no pin among several.
func testChosenNameWins(t *testing.T, c *Cluster) {
	u := c.shell()
	const a, b, named = "add a/NAME;", "add b/NAME;", "add --name=NAME a/NAME;"
	for i, row := range []struct{ steps, want string }{
		{named + b, "a"},
		{b + named, "a"},
		{named + b + a + b, "a"},
		{a + b + named, "a"},
		{a + "pin update --name=NAME NAME NAME;" + b, "a"},
		{b + "pin add NAME;" + named, "a"},
		{a + b, ""},
		{named + "add --name=NAME b/NAME;", ""},
	} {
		name := fmt.Sprintf("report-%d.pdf", i)
		for _, dir := range []string{"a", "b"} {
			c.must(nil, os.MkdirAll(filepath.Join(u.dir, dir), 0o700))
			c.must(nil, os.WriteFile(filepath.Join(u.dir, dir, name), []byte(dir+name), 0o600))
		}
		for step := range strings.SplitSeq(strings.TrimSuffix(row.steps, ";"), ";") {
			u.must(strings.Fields(strings.ReplaceAll(step, "NAME", name))...)
		}
		if i == 0 {
			u.fails("pin rm "+name, "2 pins have the name", "(named after its file)")
			u.fails("pin add --expire-in=1h "+name, "2 pins have the name")
			u.fails("pin add --direct "+name, "2 pins have the name")
			u.fails("pin update --unpin "+name+" "+idCID, "2 pins have the name")
		}
		if got := u.run("", "cat", name); strings.TrimSuffix(got.stdout, name) != row.want ||
			(got.code == 2) != (row.want == "") {
			t.Errorf("%s got %+v, want the file in %q", row.steps, got, row.want)
		}
	}
}
