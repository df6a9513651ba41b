package blockhash

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/fuzztest"
)

func noise(bytes int) []byte {
	data := make([]byte, bytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // never fails
	return data
}

// cut returns different messages with the given lengths, at odd addresses.
func cut(from []byte, lengths ...int) (messages [][]byte) {
	for i, length := range lengths {
		messages = append(messages, from[i:i+length])
	}
	return messages
}

// compare checks every path that this processor has against the standard library.
func compare(t *testing.T, messages [][]byte) {
	t.Helper()
	paths := map[string][]Digest{"chosen": Sums(messages), "serial": sums(messages, 0)}
	if hasLanes() {
		paths["mixed"] = sums(messages, 3)
		for some := range slices.Chunk(messages, Lanes) {
			digests := sumLanes(some)
			paths["lanes"] = append(paths["lanes"], digests[:len(some)]...)
		}
	}
	for i, message := range messages {
		want := sha256.Sum256(message)
		for path, digests := range paths {
			if digests[i] != want {
				t.Fatalf("%s: message %d of %d, with %d bytes: got %x, want %x", path, i, len(messages),
					len(message), digests[i], want)
			}
		}
	}
}

func TestEveryLengthAndCount(t *testing.T) {
	from := noise(1 << 10)
	for count := range 2*Lanes + 2 {
		for length := range 4*sha256.BlockSize + 2 {
			compare(t, cut(from, slices.Repeat([]int{length}, count)...))
		}
	}
}

func TestMixedLengths(t *testing.T) {
	from, random := noise(1<<20), rand.New(rand.NewPCG(1, 2))
	for range 200 {
		lengths := make([]int, random.IntN(3*Lanes))
		for i := range lengths { // around the powers of two, up to a leaf's size
			lengths[i] = max(0, 1<<random.IntN(19)+random.IntN(140)-70)
		}
		compare(t, cut(from, lengths...))
	}
}

func FuzzSums(f *testing.F) {
	fuzztest.Add(f, []byte("content"), []byte{0, 55, 56, 63, 64, 119, 120, 255})
	f.Fuzz(func(t *testing.T, content, sizes []byte) {
		sizes = sizes[:min(len(sizes), 3*Lanes)]
		lengths := make([]int, len(sizes))
		for i, size := range sizes {
			lengths[i] = int(size) * (1 + i%3*64)
		}
		compare(t, cut(append(slices.Clone(content), noise(1<<16)...), lengths...))
	})
}

func blockOf(t *testing.T, p cid.Prefix, data []byte) Block {
	t.Helper()
	c, err := p.Sum(data)
	if err != nil {
		t.Fatal(err)
	}
	return Block{c, data}
}

func rawPrefix(hash uint64, length int) cid.Prefix {
	return cid.Prefix{Version: 1, Codec: cid.Raw, MhType: hash, MhLength: length}
}

func TestMatchAll(t *testing.T) {
	var blocks []Block
	var want []bool
	version0 := cid.Prefix{Codec: cid.DagProtobuf, MhType: multihash.SHA2_256, MhLength: -1}
	for _, p := range []cid.Prefix{version0, rawPrefix(multihash.SHA2_256, -1),
		rawPrefix(multihash.SHA2_256, 20), rawPrefix(multihash.SHA2_512, 32),
		rawPrefix(multihash.IDENTITY, -1)} {
		for i, data := range cut(noise(1<<10), 100, 100, 100, 100, 100) {
			b := blockOf(t, p, data)
			if i%2 == 1 {
				b.Data = slices.Clone(data)
				b.Data[99] ^= 1
			}
			blocks, want = append(blocks, b), append(want, i%2 == 0)
		}
	}
	digest := sha256.Sum256(nil)
	unknown, _ := multihash.Encode(digest[:], 0x3fffff) // never fails
	blocks = append(blocks, Block{Cid: cid.NewCidV1(cid.Raw, unknown)},
		Block{Cid: cid.NewCidV1(cid.Raw, Multihash(digest))})
	if got, want := MatchAll(blocks), append(want, false, true); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func BenchmarkSums(b *testing.B) {
	const leafBytes = 256 << 10
	leaves := slices.Collect(slices.Chunk(noise(16*Lanes*leafBytes), leafBytes))
	for _, count := range []int{1, 3, 7, 8, Lanes} {
		b.Run(fmt.Sprint(count, " leaves"), func(b *testing.B) {
			b.SetBytes(int64(count * leafBytes))
			for i := 0; b.Loop(); i++ {
				Sums(leaves[i%16*Lanes:][:count])
			}
		})
	}
}
