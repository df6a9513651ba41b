package itest

import (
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
