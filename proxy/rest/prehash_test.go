package rest

import (
	"bytes"
	"errors"
	"io"
	"net/url"
	"slices"
	"testing"
	"testing/iotest"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/adder/ipfsadd"
	"github.com/ipfs/boxo/files"
	dagtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/test/testkit"
)

// hitCounter counts the blocks whose digest is in the prehasher.
type hitCounter struct {
	prehashedBuilder
	hits *int
}

func (c hitCounter) Sum(data []byte) (cid.Cid, error) {
	if slices.ContainsFunc(c.from.leaves, func(leaf []byte) bool { return bytes.Equal(leaf, data) }) {
		*c.hits++
	}
	return c.prehashedBuilder.Sum(data)
}

func (c hitCounter) WithCodec(codec uint64) cid.Builder {
	return hitCounter{c.prehashedBuilder.WithCodec(codec).(prehashedBuilder), c.hits}
}

// All whole leaves but the first of a file are predicted, and the CIDs are those without a
// prehasher.
func TestPrehasher(t *testing.T) {
	t.Setenv("GODEBUG", "cpu.sha=off")
	if !blockhash.UsesLanes() {
		t.Skip("without AVX-512 no upload reads ahead")
	}
	const small = "chunker=size-16384"
	for _, c := range []struct {
		options     string
		bytes, hits int
	}{
		{"", 3<<18 + 1, 2},
		{small, 40<<14 + 1, 39},
		{small, 17 << 14, 16},
		{small, 1 << 14, 0},
		{small + "&raw-leaves=true", 40 << 14, 39},
		{small + "&cid-version=1", 40 << 14, 39},
		{small + "&cid-version=1&raw-leaves=false", 40 << 14, 39},
		{small + "&layout=trickle", 40 << 14, 39},
		{small + "&cid-version=1&hash=sha2-512", 40 << 14, 0},
		{"chunker=buzhash", 40 << 14, 0},
	} {
		must := func(err error) {
			if t.Helper(); err != nil {
				t.Fatalf("%+v: %v", c, err)
			}
		}
		query, err := url.ParseQuery(c.options)
		must(err)
		p, err := addParams(query, time.Now())
		must(err)
		prefix, err := prefixOf(p)
		must(err)
		content := testkit.RandomBytes(c.bytes)
		add := func(builder cid.Builder, ahead *prehasher) cid.Cid {
			a, err := ipfsadd.NewAdder(t.Context(), dagtest.Mock(), func() []peer.ID { return nil })
			must(err)
			a.CidBuilder, a.Chunker = builder, p.Chunker
			a.RawLeaves, a.Trickle = p.RawLeaves, p.Layout == "trickle"
			root, err := a.AddAllAndPin(t.Context(), ahead.wrap(files.NewMapDirectory(map[string]files.Node{
				"file": files.NewReaderFile(iotest.HalfReader(bytes.NewReader(content))),
				"link": files.NewLinkFile("file", nil), "other": files.NewBytesFile([]byte("small"))})))
			must(err)
			return root.Cid()
		}
		ahead, hits := newPrehasher(p, prefix), 0
		got := add(hitCounter{prehashedBuilder{prefix, ahead}, &hits}, ahead)
		if want := add(prefix, new(prehasher)); got != want || hits != c.hits {
			t.Errorf("%+v: got %s with %d hits, want %s", c, got, hits, want)
		}
	}
}

// A file that is read ahead has its bytes, and then its own error.
func TestPrehasherKeepsErrors(t *testing.T) {
	const size = blockhash.MinBytes
	for _, length := range []int{1, size, size + 1, 2 * size, (blockhash.Lanes + 1) * size} {
		for _, cause := range []error{io.ErrUnexpectedEOF, errors.New("connection lost")} {
			content := testkit.RandomBytes(length)
			file := files.NewReaderFile(io.MultiReader(bytes.NewReader(content), iotest.ErrReader(cause)))
			got, err := io.ReadAll((&prehasher{chunkBytes: size}).wrap(file).(files.File))
			if !bytes.Equal(got, content) || err != cause {
				t.Errorf("got %d of %d bytes and %v, want %v", len(got), length, err, cause)
			}
		}
	}
}
