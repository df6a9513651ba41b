package gateway

import (
	"archive/zip"
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"

	chunker "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/mod"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/test/testkit"
)

// damagedFile lets boxo's modifier append to a file of one block with the text "SECRET". It then
// writes "public text" over the beginning, after a truncation if truncate is set.
func damagedFile(t *testing.T, node *core.IpfsNode, truncate bool) ipld.Node {
	t.Helper()
	m, err := mod.NewDagModifier(t.Context(),
		merkledag.NodeWithData(unixfs.FilePBData([]byte("SECRET"), 6)), node.DAG,
		chunker.DefaultSplitter)
	testkit.Must(t, err)
	write := func(at int64, text string) {
		_, err := m.Seek(at, io.SeekStart)
		testkit.Must(t, err)
		_, err = io.WriteString(m, text)
		testkit.Must(t, err)
	}
	write(6, " and more")
	if truncate {
		testkit.Must(t, m.Truncate(0))
	}
	write(0, "public text")
	file, err := m.GetNode()
	testkit.Must(t, err)
	return file
}

// Each request is sent twice, so that the second one finds the cache filled.
func TestDamagedFileShowsNoRemovedBytes(t *testing.T) {
	node := newNode(t, false, nil)
	g := start(t, Options{Node: node, Limits: bounded()})
	for name, truncated := range map[string]bool{"truncated": true, "overwritten": false} {
		t.Run(name, func(t *testing.T) {
			file := damagedFile(t, node, truncated)
			inner := unixfs.NewFSNode(unixfs.TFile)
			info, err := unixfs.ExtractFSNode(file)
			testkit.Must(t, err)
			inner.AddBlockSize(info.FileSize())
			data, err := inner.GetBytes()
			testkit.Must(t, err)
			above := g.url + "/ipfs/" + parent(t, node, data, 1, file).Cid().String()
			dir := g.url + "/ipfs/" + parent(t, node, unixfs.FolderPBData(), 1, file).Cid().String()
			url := g.url + "/ipfs/" + file.Cid().String()
			for _, target := range []string{url, url + "?filename=a.png", url + "?format=tar", above,
				above + "?filename=a.png", dir + "/a", dir + "?format=tar", dir + "?download=zip"} {
				for _, ranges := range []string{"", "", "bytes=0-5", "bytes=0-5", "bytes=0-2,3-5"} {
					_, body, _ := try(t, target, ranges) // a response may be aborted
					if text := string(unzipped(body)); strings.Contains(text, "SEC") {
						t.Errorf("%s with the range %q gives %q", target, ranges, text)
					}
				}
			}
			for ranges, want := range map[string]string{"": "public text", "bytes=7-": "text"} {
				status, body, err := try(t, url+"?filename=a.png", ranges)
				refused := status == http.StatusUnprocessableEntity && bytes.Contains(body, []byte("damaged"))
				if err != nil || truncated && string(body) != want || !truncated && !refused {
					t.Errorf("the range %q gives status %d and %q, %v", ranges, status, body, err)
				}
			}
		})
	}
}

// unzipped returns the first file of a ZIP archive, or any other body as it is.
func unzipped(body []byte) []byte {
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if err != nil {
		return body
	}
	for _, f := range archive.File {
		if r, err := f.Open(); err == nil && !f.FileInfo().IsDir() {
			body, _ = io.ReadAll(r) // the part that can be read counts
			break
		}
	}
	return body
}
