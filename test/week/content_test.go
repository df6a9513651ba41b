package week

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"

	chunker "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs/importer/balanced"
	"github.com/ipfs/boxo/ipld/unixfs/importer/helpers"
)

const (
	chunkSize = 256 << 10
	// poolSize is about half the number of resources, so most content is shared for a while, and
	// has no claim at other times.
	poolSize = 40
)

// content is a file or a folder. It never changes.
type content struct {
	cid   string
	data  []byte              // of a file
	files map[string]*content // of a folder, by path
}

// String returns the CID.
func (c *content) String() string {
	if c == nil {
		return "nothing"
	}
	return c.cid
}

// newFile returns a file with the CID that `ipfs add --cid-version=1` gives it.
func (w *worker) newFile(data []byte) *content {
	params := helpers.DagBuilderParams{Dagserv: mdtest.Mock(), RawLeaves: true,
		Maxlinks: helpers.DefaultLinksPerBlock, CidBuilder: merkledag.V1CidPrefix()}
	builder, err := params.New(chunker.NewSizeSplitter(bytes.NewReader(data), chunkSize))
	if err != nil {
		w.failf("split a file: %v", err)
	}
	root, err := balanced.Layout(builder)
	if err != nil {
		w.failf("compute the CID of a file: %v", err)
	}
	return &content{cid: root.Cid().String(), data: data}
}

// draw returns a file to upload. Most come from the pool of all workers. The others are uploaded
// only once, so that no later upload can hide their loss.
func (w *worker) draw() *content {
	n := w.choices.Uint64()
	if w.chance(70) {
		n %= poolSize
	}
	sizes := []int{8, 40, 40, 3000, 3000, 70000, chunkSize, chunkSize + 1000, 2*chunkSize + 9000}
	data := w.noise(n, sizes[n%uint64(len(sizes))])
	if len(data) > chunkSize { // large files share their first block
		copy(data, w.noise(poolSize, chunkSize))
	}
	return w.newFile(data)
}

// noise returns bytes that depend on the seed and on n.
func (r *run) noise(n uint64, size int) []byte {
	var key [32]byte
	binary.BigEndian.PutUint64(key[:], r.seed)
	binary.BigEndian.PutUint64(key[8:], n)
	data := make([]byte, size)
	_, _ = rand.NewChaCha8(key).Read(data) // never fails
	return data
}

// held returns a file that one of the worker's accounts keeps, or false if there is none.
func (w *worker) held() (*content, bool) {
	all := make(map[string]*content)
	for _, a := range w.accounts {
		for _, h := range a.holdings() {
			if h.content.files == nil {
				all[h.content.cid] = h.content
			}
		}
	}
	cid, ok := pick(w, all)
	return all[cid], ok
}

// digest describes bytes in a few words.
func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return fmt.Sprintf("%d bytes with the hash %x", len(data), sum[:8])
}

// expectBytes checks that a read returns a file.
func (c caller) expectBytes(what string, want *content, read func(peer) ([]byte, error)) {
	c.journal.count("(read)")
	expect(c, fmt.Sprint("read ", what, " ", want), digest(want.data), func(p peer) (string, error) {
		data, err := read(p)
		return digest(data), err
	})
}

// expectServed checks that the gateway serves a file, or all files of a folder, at a path.
func (c caller) expectServed(what, path string, want *content) {
	for _, name := range sorted(want.files) {
		c.expectServed(what+" "+want.cid, path+"/"+name, want.files[name])
	}
	if want.files == nil {
		c.expectBytes(what, want, func(p peer) ([]byte, error) { return p.Fetch(path) })
	}
}

// dagSize returns the size of held content, as quotas count it.
func (c caller) dagSize(cid string) uint64 {
	if size, ok := c.sizes.Load(cid); ok {
		return size.(uint64)
	}
	stat, _ := query(c, "size of "+cid, func(p peer) (struct{ TotalSize uint64 }, error) {
		return rpc[struct{ TotalSize uint64 }](p, "dag/stat", cid, "progress=false")
	})
	c.sizes.Store(cid, stat.TotalSize)
	return stat.TotalSize
}

// rpc calls a command of the RPC API, and decodes its response.
func rpc[T any](p peer, command string, args ...string) (answer T, err error) {
	body, err := p.RPC(command, args...)
	if err != nil {
		return answer, err
	}
	err = json.Unmarshal([]byte(body), &answer)
	return answer, err
}
