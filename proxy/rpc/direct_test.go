package rpc

import (
	"bytes"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/unixfs"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
)

// writeCounter counts the writes of a response, and keeps only their checksum.
type writeCounter struct {
	*httptest.ResponseRecorder
	sum          hash.Hash32
	writes, size int
}

func (c *writeCounter) Write(p []byte) (int, error) {
	c.writes++
	c.size += len(p)
	return c.sum.Write(p)
}

// Large content is sent in whole blocks, which pass through one buffer. The test is not parallel,
// because it counts the allocations of the process.
func TestCostOfLongStreams(t *testing.T) {
	const block, blocks = 256 << 10, 32
	r, content := newWriteRig(t), testkit.Noise(0, blocks*block)
	o := r.options
	o.Peers = proxytest.NewNetwork().Join(t, "direct")
	api, err := New(o)
	testkit.Must(t, err)
	leaves := []ipld.Node{r.fileNode("")} // as after a truncation
	for i := range blocks {
		leaves = append(leaves, r.fileNode(string(content[i*block:][:block])))
	}
	file, folder := r.fileNode("", leaves...), unixfs.EmptyDirNode()
	testkit.Must(t, folder.AddNodeLink("file", file))
	testkit.Must(t, r.node.DAG.Add(t.Context(), folder))
	cids := strings.NewReplacer("FILE", file.Cid().String(), "FOLDER", folder.Cid().String())
	r.must(r.kubo, cids.Replace("files/cp?arg=/ipfs/FILE&arg=/f"))
	for query, want := range map[string][]byte{ // nil: an archive
		"cat?arg=FILE":              content,
		"cat?arg=FILE&offline=true": content,
		"cat?arg=FILE&offset=7":     content[7:],
		fmt.Sprint("cat?arg=FILE&arg=FILE&offset=", len(content)-7, "&length=", len(content)): append(
			bytes.Clone(content[len(content)-7:]), content[:len(content)-7]...),
		"files/read?arg=/f":   content,
		"get?arg=FILE":        nil,
		"get?arg=FOLDER":      nil,
		"dag/export?arg=FILE": nil,
	} {
		got := &writeCounter{ResponseRecorder: httptest.NewRecorder(), sum: crc32.NewIEEE()}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		api.Clients.ServeHTTP(got, httptest.NewRequestWithContext(t.Context(), http.MethodPost,
			"/api/v0/"+cids.Replace(query), nil))
		runtime.ReadMemStats(&after)
		if late := got.Header().Get(fault.StreamError); late != "" || got.size < len(content)-7 ||
			want != nil && got.sum.Sum32() != crc32.ChecksumIEEE(want) {
			t.Errorf("%s: got other bytes, %d in all, and the error %q", query, got.size, late)
		}
		allocated := after.TotalAlloc - before.TotalAlloc
		if got.writes > 3*blocks || allocated > blocks*block/2 {
			t.Errorf("%s: %d writes, and %d allocated bytes", query, got.writes, allocated)
		}
	}
}

// The client gets each block, although the next one never arrives.
func TestSlowStreamArrivesAtOnce(t *testing.T) {
	t.Parallel()
	r := newWriteRig(t)
	const first = "the first block"
	absent := r.fileNode(strings.Repeat("x", 2*minDirectBytes))
	file := r.fileNode("", r.fileNode(first), absent).Cid().String()
	r.must(r.kubo, "files/cp?arg=/ipfs/"+file+"&arg=/f")
	testkit.Must(t, r.node.Blockstore.DeleteBlock(t.Context(), absent.Cid()))
	client := &http.Client{Timeout: time.Minute}
	for _, query := range []string{"cat?arg=" + file, "cat?length=100&arg=" + file,
		"cat?length=100000&arg=" + file, "files/read?arg=/f", "dag/export?arg=" + file} {
		response, err := client.Post(r.ours+query, "", nil)
		testkit.Must(t, err)
		var got bytes.Buffer
		for err == nil && !strings.Contains(got.String(), first) {
			_, err = io.CopyN(&got, response.Body, 1)
		}
		if err != nil {
			t.Errorf("%s: got %q, %v", query, &got, err)
		}
		testkit.Must(t, response.Body.Close())
	}
}
