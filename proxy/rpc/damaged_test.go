package rpc

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/filetest"
)

// fileNode stores a node of a file, with its own data before its children.
func (r *writeRig) fileNode(data string, children ...ipld.Node) ipld.Node {
	r.t.Helper()
	info, node := unixfs.NewFSNode(unixfs.TFile), new(merkledag.ProtoNode)
	info.SetData([]byte(data))
	for _, child := range children {
		below, err := unixfs.ExtractFSNode(child)
		testkit.Must(r.t, err)
		info.AddBlockSize(below.FileSize())
		testkit.Must(r.t, node.AddNodeLink("", child))
	}
	encoded, err := info.GetBytes()
	testkit.Must(r.t, err)
	node.SetData(encoded)
	testkit.Must(r.t, r.node.DAG.Add(r.t.Context(), node))
	return node
}

// A damaged file gives its remaining bytes, and then an error.
func TestReadsOfDamagedFiles(t *testing.T) {
	t.Parallel()
	r := newWriteRig(t)
	rest := r.fileNode("the rest")
	damaged := r.fileNode("lost ", rest)
	var names []string
	for name, file := range map[string]ipld.Node{"WHOLE": r.fileNode("", rest), "DAMAGED": damaged,
		"ABOVE": r.fileNode("", rest, damaged), "TRUNCATED": r.fileNode("old", r.fileNode(""), rest)} {
		r.must(r.kubo, "files/cp?arg=/ipfs/"+file.Cid().String()+"&arg=/"+strings.ToLower(name))
		names = append(names, name, file.Cid().String())
	}
	cids := strings.NewReplacer(append(names, "FOLDER", r.stat("/").Hash)...)
	for _, row := range []struct {
		query, want string // empty: any text
		fails       bool
	}{
		{"cat?arg=DAMAGED", "the rest", true},
		{"cat?arg=DAMAGED&offline=true", "the rest", true},
		{"cat?arg=DAMAGED&offset=1&length=2", "he", true},
		{"cat?arg=WHOLE&arg=DAMAGED", "the restthe rest", true},
		{"cat?arg=ABOVE", "the restthe rest", true},
		{"cat?arg=ABOVE&offset=8&length=3&offline=true", "the", true},
		{"cat?arg=WHOLE&offset=4&length=99", "rest", false},
		{"cat?arg=TRUNCATED", "the rest", false},
		{"files/read?arg=/damaged", "the rest", true},
		{"files/read?arg=/damaged&o=1&n=2", "he", true},
		{"files/read?arg=/above", "the restthe rest", true},
		{"files/read?arg=/above&o=8&n=3", "the", true},
		{"files/read?arg=/whole&o=8", "", false},
		{"files/read?arg=/whole&o=4&n=99", "rest", false},
		{"files/read?arg=/./whole&n=3", "the", false},
		{"files/read?arg=/truncated", "the rest", false},
		{"get?arg=DAMAGED", "", true},
		{"get?arg=DAMAGED&compress=true", "", true},
		{"get?arg=TRUNCATED&compress=true", "", false},
		{"get?arg=FOLDER&offline=true", "", true},
		{"get?arg=WHOLE", "", false},
	} {
		got := proxytest.Do(t, http.MethodPost, r.ours+cids.Replace(row.query), nil)
		late := got.Trailer.Get(fault.StreamError)
		if row.want != "" && got.Text != row.want || (late != "") != row.fails ||
			row.fails && !strings.Contains(late, "is damaged") {
			t.Errorf("%s: got %s, %.40q and the error %q", row.query, got.Status, got.Text, late)
		}
	}
}

// No way to build a file makes it look damaged.
func TestReadsOfWholeFiles(t *testing.T) {
	t.Parallel()
	r := newWriteRig(t)
	for _, shape := range filetest.Shapes() {
		content := r.put("/f", shape)
		content = r.write(content, filetest.Write{Offset: shape.Size + 9, Data: []byte("more")})
		file, half := r.stat("/f").Hash, len(content)/2
		for query, want := range map[string][]byte{"cat?arg=" + file: content,
			"cat?offline=true&arg=" + file:                    content,
			fmt.Sprint("files/read?arg=/f&n=3&offset=", half): content[half : half+3]} {
			got := proxytest.Do(t, http.MethodPost, r.ours+query, nil)
			if late := got.Trailer.Get(fault.StreamError); got.Text != string(want) || late != "" {
				t.Errorf("%s, %s: got %d bytes and the error %q", shape.Name, query, len(got.Text), late)
			}
		}
	}
	data, _ := unixfs.SymlinkData("target")
	link, folder := merkledag.NodeWithData(data), unixfs.EmptyDirNode()
	testkit.Must(t, folder.AddNodeLink("link", link))
	testkit.Must(t, r.node.DAG.AddMany(t.Context(), []ipld.Node{link, folder}))
	r.must(r.kubo, "files/cp?arg=/ipfs/"+folder.Cid().String()+"&arg=/d")
	for query, want := range map[string]string{"cat?arg=" + link.Cid().String(): "target",
		"get?arg=" + folder.Cid().String(): "target", "files/read?arg=/d/link": "not yet supported"} {
		got := proxytest.Do(t, http.MethodPost, r.ours+query, nil)
		if !strings.Contains(got.Text, want) || got.Trailer.Get(fault.StreamError) != "" {
			t.Errorf("%s: got %.80q and %v", query, got.Text, got.Trailer)
		}
	}
}
