package buckets

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/hex"
	"io"
	"math/rand/v2"
	"testing"
	"testing/iotest"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/ordered"
	"github.com/underlay/underlay/test/testkit"
)

// bytesOf reads a range of content in both ways, which must agree.
func bytesOf(t *testing.T, b *Bucket, c Content, from, length int64) []byte {
	t.Helper()
	var read [2]bytes.Buffer
	for i, wrap := range []func(io.Reader) io.Reader{iotest.HalfReader,
		func(r io.Reader) io.Reader { return r }} {
		r, err := b.Open(t.Context(), c, from, length)
		testkit.Must(t, err)
		_, err = io.Copy(&read[i], wrap(r))
		testkit.Must(t, err)
		testkit.Must(t, r.Close())
	}
	if !bytes.Equal(read[0].Bytes(), read[1].Bytes()) {
		t.Fatalf("Read and WriteTo differ for %d bytes from %d", length, from)
	}
	return read[0].Bytes()
}

// leavesOf returns the raw blocks of content.
func leavesOf(t *testing.T, dag ipld.NodeGetter, c cid.Cid) (all [][]byte) {
	node, err := dag.Get(t.Context(), c)
	testkit.Must(t, err)
	if c.Type() == cid.Raw {
		return [][]byte{node.RawData()}
	}
	for _, link := range node.Links() {
		all = append(all, leavesOf(t, dag, link.Cid)...)
	}
	return all
}

func TestPrivateContent(t *testing.T) {
	t.Parallel()
	b := OpenStore(t).Make(t, "private", Settings{Kind: Private})
	random := rand.New(rand.NewPCG(1, 2))
	for _, size := range []int{0, 1, 17, leafBytes - 1, leafBytes, leafBytes + 1, 9*leafBytes + 5} {
		data := testkit.Noise(0, size)
		o, again := put(t, b, Object{Key: "a"}, string(data)), put(t, b, Object{Key: "b"}, string(data))
		if o.Cid == again.Cid || o.SealedKey == again.SealedKey || o.Root() != "" {
			t.Errorf("%d bytes: two uploads share a CID or a key, or show it: %+v", size, o.Content)
		}
		for _, leaf := range leavesOf(t, b.s.o.DAG, cid.MustParse(o.Cid)) {
			if len(leaf) >= 2*aes.BlockSize && bytes.Contains(data, leaf[aes.BlockSize:][:aes.BlockSize]) {
				t.Errorf("%d bytes: a leaf has plaintext", size)
			}
		}
		from, to := 0, size
		for range 20 {
			got := bytesOf(t, b, o.Content, int64(from), int64(to-from))
			if !bytes.Equal(got, data[from:to]) {
				t.Fatalf("%d bytes: got other bytes from %d to %d", size, from, to)
			}
			from = random.IntN(size + 1)
			to = from + random.IntN(size-from+1)
		}
	}
}

// The format is stored: this is the vector F.5.5 of NIST SP 800-38A, behind its counter.
func TestStoredLeaf(t *testing.T) {
	unhex := func(text string) []byte {
		data, err := hex.DecodeString(text)
		testkit.Must(t, err)
		return data
	}
	block, err := aes.NewCipher(
		unhex("603deb1015ca71be2b73aef0857d77811f352c073b6108d72d9810a30914dff4"))
	testkit.Must(t, err)
	leaf := unhex("f0f1f2f3f4f5f6f7f8f9fafbfcfdfeff" +
		"601ec313775789a5b7a7f504bbf3d228f443e3ca4d62b59aca84e990cacaf5c5")
	want := unhex("6bc1bee22e409f96e93d7e117393172aae2d8a571e03ac9c9eb76fac45af8e51")
	node, err := contentKey{block: block}.decode(merkledag.NewRawNode(leaf))
	testkit.Must(t, err)
	for from := range int64(len(want)) {
		p := contentKey{block: block}.rangeOf(ordered.Piece{Leaf: node, From: from, To: node.Size})
		got := make([]byte, len(want))
		if got = got[:p.take(got)]; !bytes.Equal(got, want[from:]) {
			t.Errorf("from %d: got %x, want %x", from, got, want[from:])
		}
	}

	last := bytes.Repeat([]byte{0xff}, aes.BlockSize) // the counter wraps around
	whole, rest := make([]byte, 64), make([]byte, 64-37)
	cipher.NewCTR(block, last).XORKeyStream(whole, whole)
	contentKey{block: block}.streamAt(last, 37).XORKeyStream(rest, rest)
	if !bytes.Equal(rest, whole[37:]) {
		t.Errorf("after the largest counter: got %x, want %x", rest, whole[37:])
	}
}

// Parts share the key of their upload, so each leaf needs a counter of its own.
func TestPrivateParts(t *testing.T) {
	t.Parallel()
	ctx := authz.AsOperator(t.Context())
	b := OpenStore(t).Make(t, "parts", Settings{Kind: Private})
	for _, sizes := range [][]int{{0}, {5}, {leafBytes + 3, 0}, {leafBytes + 3, leafBytes + 3, 1}} {
		u, err := b.Begin(ctx, Object{Key: "joined"}, "")
		testkit.Must(t, err)
		var want []byte
		parts := make([]Part, len(sizes))
		for i, size := range sizes {
			data := testkit.Noise(0, size)
			parts[i], err = b.PutPart(ctx, u, int32(i+1), FromReader(bytes.NewReader(data)))
			testkit.Must(t, err)
			want = append(want, data...)
		}
		o, err := b.Complete(ctx, u, parts, nil)
		testkit.Must(t, err)
		if !o.IsPrivate() || !bytes.Equal(bytesOf(t, b, o.Content, 0, o.Size), want) {
			t.Errorf("parts of %v bytes: got other bytes, or not private ones: %+v", sizes, o.Content)
		}
		counters := make(map[string]bool)
		for _, leaf := range leavesOf(t, b.s.o.DAG, cid.MustParse(o.Cid)) {
			counter := string(leaf[:aes.BlockSize])
			if counters[counter] {
				t.Errorf("parts of %v bytes: two leaves have the same counter", sizes)
			}
			counters[counter] = true
		}
	}
}
