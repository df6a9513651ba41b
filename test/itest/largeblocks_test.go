package itest

import (
	"bytes"
	"errors"
	"fmt"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/carfile"
	"github.com/underlay/underlay/test/testkit"
)

// blockRoute is a way for a single block into a cluster.
type blockRoute struct {
	name    string
	send    func(content []byte) (cid string, err error)
	refusal string // of too large a block
}

// blockEntrances returns those of a peer. feature/moves tests the other sources of an adoption.
func blockEntrances(t *testing.T, c *Cluster, p *Peer) []blockRoute {
	const ours, ofKubo = "is too large: peers copy blocks of up to 32 MiB", "beyond allowable maximum"
	upload := func(command string, body []byte) error {
		_, err := p.Upload(command, body)
		return err
	}
	raw := func(send func(b block.Block, car []byte) error) func([]byte) (string, error) {
		return func(content []byte) (string, error) {
			b := testkit.RawBlock(multihash.SHA2_256, content)
			return b.Cid().String(), send(b, testkit.CAR([]cid.Cid{b.Cid()}, []block.Block{b}))
		}
	}
	return []blockRoute{
		{"block/put", raw(func(b block.Block, _ []byte) error {
			return upload("block/put?allow-big-block=true&pin=true", b.RawData())
		}), ours},
		{"dag/put", raw(func(b block.Block, _ []byte) error {
			return upload("dag/put?allow-big-block=true&pin=true&input-codec=raw&store-codec=raw",
				b.RawData())
		}), ours},
		{"dag/import", raw(func(_ block.Block, car []byte) error {
			return upload("dag/import?allow-big-block=true", car)
		}), ofKubo},
		{"REST add", raw(func(_ block.Block, car []byte) error {
			return p.restAdd("format=car", car)
		}), ours},
		{"adopt", raw(func(_ block.Block, car []byte) error {
			path := filepath.Join(t.TempDir(), "block.car")
			c.must(nil, os.WriteFile(path, car, 0o600))
			if out := c.shell().run("", "adopt", "--api", p.API, path); out.code != 0 {
				return fmt.Errorf("%+v", out)
			}
			return nil
		}), ours},
		{"console", raw(func(b block.Block, car []byte) error {
			return mendInConsole(t, c, p, b.Cid().String(), car)
		}), ofKubo},
	}
}

// mendInConsole pins missing content, and supplies it on the page of the pin.
func mendInConsole(t *testing.T, c *Cluster, p *Peer, cid string, car []byte) error {
	c.must(p.Do(http.MethodPost, "/pins/"+cid))
	form := spillRig{t: t, tight: p, name: "block.car"}
	err := form.postForm(p.API+"/ui/pins/"+cid+"/mend", nil, car)
	if err != nil {
		c.must(p.Do(http.MethodDelete, "/pins/"+cid))
	}
	return err
}

func expectRefusal(t *testing.T, what string, err error, reason string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), reason) {
		t.Errorf("%s: got %.500v, want %q", what, err, reason)
	}
}

// A block beyond the limits of bitswap reaches all holders, or is refused with the reason.
func testLargeBlocks(t *testing.T, c *Cluster) {
	p, content := c.Peers[1], make([]byte, blocks.MaxSize+1)
	for _, e := range blockEntrances(t, c, p) {
		copy(content, e.name)
		refused, err := e.send(content)
		expectRefusal(t, e.name, err, e.refusal)
		if _, err := p.Allocation(refused); err == nil {
			t.Errorf("%s has pinned too large a block", e.name)
		}
		copied, err := e.send(content[:4<<20+1])
		if err != nil {
			t.Errorf("%s of a large block: %v", e.name, err)
			continue
		}
		c.Acked(copied)
		Eventually(t, time.Minute, func() error { return p.PinnedOn(copied, len(c.Peers)) })
		c.must(p.Do(http.MethodDelete, "/pins/"+copied)) // spares the checks of later tests
		c.Unpinned(copied)
	}
	const chunker = "chunker=size-4194305"
	_, err := p.Add([]byte("short"), chunker)
	expectRefusal(t, "add", err, "maximum chunk size")
	err = p.restAdd(chunker, []byte("short"))
	expectRefusal(t, "REST add", err, "maximum chunk size")
}

// The files take the largest block, and refuse a change that makes it larger.
func testLargestBlockInFiles(t *testing.T, c *Cluster) {
	const framing = 17 // of the data in a node
	p, data := c.Peers[1], make([]byte, blocks.MaxSize-framing)
	file := merkledag.NodeWithData(unixfs.FilePBData(data, uint64(len(data))))
	if size := len(file.RawData()); size != blocks.MaxSize {
		t.Fatalf("the block has %d bytes", size)
	}
	c.must(p.Upload("block/put?allow-big-block=true&cid-codec=dag-pb", file.RawData()))
	Eventually(t, 3*time.Minute, func() error { // on a busy machine, a member sends it too late
		_, err := p.RPC("files/cp", "/ipfs/"+file.Cid().String(), "arg=/largest")
		return err
	})
	_, err := p.RPC("files/touch", "/largest")
	expectRefusal(t, "files/touch", err, "is too large")
	for _, holder := range c.Peers {
		Eventually(t, time.Minute, func() error { return holder.hasDAG(file.Cid().String()) })
	}
	c.must(p.RPC("files/rm", "/largest"))
}

// The REST API takes a CAR file without a root only if a pin keeps its blocks, or with no-pin.
func testRESTAddOfShards(t *testing.T, c *Cluster) {
	p := c.Peers[0]
	add := func(query string, files ...[]byte) error {
		var body bytes.Buffer
		form := multipart.NewWriter(&body) // writes to a buffer do not fail
		for i, content := range files {
			file, _ := form.CreateFormFile("file", fmt.Sprint(i, ".car"))
			_, _ = file.Write(content)
		}
		_ = form.Close()
		_, err := p.send(http.MethodPost, "/add?format=car&"+query, &body, form.FormDataContentType())
		return err
	}
	for _, none := range [][]cid.Cid{nil, {cid.MustParse(carfile.Placeholder)}} {
		shards := func(name string) (root string, rooted, rootless []byte) {
			top, left, right := testkit.Tree(t, fmt.Sprint(name, none))
			return top.Cid().String(), testkit.CAR([]cid.Cid{top.Cid()}, []block.Block{top, left}),
				append(testkit.CAR(none, []block.Block{right}), 0, 0, 0)
		}
		together, rooted, rootless := shards("together")
		expectRefusal(t, "a shard alone", add("", rootless), "has no root")
		c.must(nil, add("", rootless, rooted))
		later, rooted, rootless := shards("later")
		c.must(nil, errors.Join(add("", rooted), add("", rootless)))
		earlier, rooted, rootless := shards("earlier")
		c.must(nil, errors.Join(add("no-pin=true", rootless), add("", rooted)))
		for _, root := range []string{together, later, earlier} {
			c.Acked(root)
			Eventually(t, time.Minute, func() error { return p.PinnedOn(root, len(c.Peers)) })
		}
	}
}
