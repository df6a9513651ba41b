package gateway

import (
	"archive/tar"
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/policy"
)

// smallTree is so small that the gateway holds back its whole archive.
func smallTree() files.Node {
	file := func(text string) files.Node { return files.NewBytesFile([]byte(text)) }
	return files.NewMapDirectory(map[string]files.Node{"a b.txt": file("a"), "open.txt": file("b"),
		"sub": files.NewMapDirectory(map[string]files.Node{"open.txt": file("c"), "x.txt": file("d"),
			"private": files.NewMapDirectory(map[string]files.Node{"y.txt": file("e")})})})
}

// tarEntries returns the sorted paths below the top directory of a TAR.
func tarEntries(t *testing.T, archive []byte) (paths []string) {
	t.Helper()
	for in := tar.NewReader(bytes.NewReader(archive)); ; {
		entry, err := in.Next()
		if err == io.EOF {
			return slices.Sorted(slices.Values(paths))
		} else if err != nil {
			t.Fatal(err)
		}
		if _, below, ok := strings.Cut(entry.Name, "/"); ok {
			paths = append(paths, below)
		}
	}
}

func TestTAROmitsDeniedPaths(t *testing.T) {
	node := newNode(t, false, nil)
	root := add(t, node, smallTree()).String()
	p := policy.Open(policy.Options{})
	deny(t, p, root+"/a b.txt", root+"/sub/x.txt", root+"/sub/private")
	g := start(t, Options{Node: node, Policy: p})
	for below, want := range map[string][]string{"": {"open.txt", "sub", "sub/open.txt"},
		"/sub": {"open.txt"}, "/sub/": {"open.txt"}} {
		got := ask(t, "GET", g.url+root+below+"?format=tar")
		if paths := tarEntries(t, got.body); !slices.Equal(paths, want) {
			t.Errorf("TAR of %q: %s with %q, want %q", below, got.Status, paths, want)
		}
	}
}

// An archive that reaches a denied block gets the rule's status, which tells clients not to retry.
func TestArchiveWithADeniedBlock(t *testing.T) {
	node := newNode(t, false, nil)
	root := add(t, node, smallTree())
	for _, status := range []int{gone, legal} {
		p := policy.Open(policy.Options{Status: status})
		deny(t, p, "/ipfs/"+under(t, node, root, "sub/x.txt").String())
		g := start(t, Options{Node: node, Policy: p})
		for _, format := range []string{"car", "tar"} {
			got := ask(t, "GET", g.url+root.String()+"?format="+format)
			if got.StatusCode != status || got.Header.Get("Retry-After") != "" {
				t.Errorf("%s: %s, %v, want %d", format, got.Status, got.Header, status)
			}
		}
	}
}

// A visitor's mistake is not a failure of the gateway.
func TestImpossibleArchives(t *testing.T) {
	node := newNode(t, false, nil)
	file := merkledag.NodeWithData(unixfs.FilePBData([]byte("0123456789"), 10))
	text := []byte("\xa1aax")
	data, err := blocks.NewBlockWithCid(text, cid.NewCidV1(cid.DagCBOR,
		blocks.NewBlock(text).Cid().Hash()))
	if err == nil {
		err = node.Blockstore.PutMany(t.Context(), []blocks.Block{file, data})
	}
	if err != nil {
		t.Fatal(err)
	}
	g := start(t, Options{Node: node})
	part := file.Cid().String() + "?format=car&entity-bytes="
	for target, want := range map[string]int{
		data.Cid().String() + "?format=tar": http.StatusNotAcceptable,
		part + "5:-9":                       http.StatusBadRequest,
		part + "-2:3":                       http.StatusBadRequest,
		part + "0:-99":                      http.StatusBadRequest,
		part + "5:-9&dag-scope=all":         http.StatusOK,
		part + "5:-6":                       http.StatusOK,
		part + "-99:3":                      http.StatusOK,
		part + "2:-2":                       http.StatusOK,
		part + "2:99":                       http.StatusOK,
		part + "50:99":                      http.StatusOK,
	} {
		if got := ask(t, "GET", g.url+"/ipfs/"+target); got.StatusCode != want {
			t.Errorf("%s: %s, %s, want %d", target, got.Status, got.body, want)
		}
	}
}

// A CAR may begin with any block that the node has.
func TestCAROfALargeBlock(t *testing.T) {
	node := newNode(t, false, nil)
	block := merkledag.NewRawNode(make([]byte, 9<<20))
	if err := node.Blockstore.Put(t.Context(), block); err != nil {
		t.Fatal(err)
	}
	g := start(t, Options{Node: node})
	got := ask(t, "GET", g.url+"/ipfs/"+block.Cid().String()+"?format=car")
	if got.StatusCode != http.StatusOK || !bytes.HasSuffix(got.body, block.RawData()) {
		t.Errorf("%s with %d bytes: %.200q", got.Status, len(got.body), got.body)
	}
}
