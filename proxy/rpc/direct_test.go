package rpc

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
)

// flushCounter counts the flushes of a response.
type flushCounter struct {
	*httptest.ResponseRecorder
	flushes int
}

func (c *flushCounter) Flush() { c.flushes++ }

// A long cat has the requested bytes, and is flushed for each block and not for every 4 KiB.
func TestLongCatIsSentInWholeBlocks(t *testing.T) {
	const block, blocks = 256 << 10, 4
	r, content := newRPCRig(t), testkit.RandomBytes(blocks*block)
	o, files := r.options, writeRig{rpcRig: r}
	o.Peers = proxytest.NewNetwork().Join(t, "direct")
	api, err := New(o)
	testkit.Must(t, err)
	var leaves []ipld.Node
	for i := range blocks {
		leaves = append(leaves, files.fileNode(string(content[i*block:][:block])))
	}
	file := files.fileNode("", leaves...).Cid().String()
	for _, row := range []struct {
		options string
		want    []byte
		flushes int
	}{
		{"", content, 2 * blocks},
		{"&offset=7", content[7:], 2 * blocks},
		{fmt.Sprint("&offset=", 2*block), content[2*block:], 2 * blocks},
		{"&arg=" + file, bytes.Repeat(content, 2), 4 * blocks},
		{fmt.Sprint("&offset=7&length=", block), content[7:][:block], 4 * blocks},
	} {
		got := &flushCounter{ResponseRecorder: httptest.NewRecorder()}
		api.Clients.ServeHTTP(got, httptest.NewRequestWithContext(t.Context(), http.MethodPost,
			"/api/v0/cat?arg="+file+row.options, nil))
		late := got.Header().Get(fault.StreamError)
		if !bytes.Equal(got.Body.Bytes(), row.want) || late != "" || got.flushes > row.flushes {
			t.Errorf("%q: got %d bytes in %d flushes, and the error %q", row.options, got.Body.Len(),
				got.flushes, late)
		}
	}
}
