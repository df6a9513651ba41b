// Package filetest has the shapes of files and the model of files/write that tests share.
package filetest

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/underlay/underlay/test/testkit"
)

// Chunk is the size of a leaf with the default options.
const Chunk = 256 << 10

// Shape is a way to store a file.
type Shape struct {
	Name  string
	Query string // the options of the command add
	Size  int
}

// Shapes returns the kinds of DAGs that boxo's modifier treats differently.
func Shapes() []Shape {
	const (
		v1, pb  = "cid-version=1", "&raw-leaves=false"
		tiny    = "&chunker=size-8"
		wide    = "&chunker=size-1&max-file-links=190"
		inline  = "&inline=true&inline-limit=128"
		stamped = "&mode=416&mtime=1700000000"
	)
	return []Shape{
		{"empty", "cid-version=0", 0},
		{"empty raw", v1, 0},
		{"one node", "cid-version=0", 7},
		{"one node, CIDv1", v1 + pb, 7},
		{"one node, blake3", "hash=blake3" + pb, 7},
		{"one node of a whole chunk", "cid-version=0", Chunk},
		{"one node with mode and time", "cid-version=0" + stamped, 7},
		{"raw", v1, 7},
		{"raw of a whole chunk", v1, Chunk},
		{"inline raw", v1 + inline, 7},
		{"inline node", v1 + pb + inline, 7},
		{"inline node at the limit", v1 + pb + inline, 120},
		{"inline tree", v1 + tiny + inline, 20},
		{"inline tree of nodes", v1 + pb + tiny + inline, 30},
		{"balanced", "cid-version=0" + tiny, 50},
		{"balanced, CIDv1", v1 + tiny, 50},
		{"balanced with mode and time", v1 + pb + tiny + stamped, 50},
		{"balanced, full", "cid-version=0&chunker=size-1", 174},
		{"balanced, deep", v1 + tiny + "&max-file-links=3", 100},
		{"wide", "cid-version=0" + wide, 176},
		{"wide, where kubo is right", "cid-version=0" + wide, 179},
		{"wide with raw leaves", v1 + wide, 185},
		{"trickle of one leaf", "cid-version=0&trickle=true", 7},
		{"trickle of one raw leaf", v1 + "&trickle=true", 7},
		{"trickle", "cid-version=0&trickle=true&chunker=size-1", 360},
		{"trickle, CIDv1", v1 + "&trickle=true&chunker=size-1", 360},
	}
}

// Content returns the first content of a file.
func (s Shape) Content() []byte { return testkit.Noise(uint64(s.Size), s.Size) }

// Write is a call of files/write.
type Write struct {
	Offset   int
	Data     []byte
	Truncate bool
	Options  string // further ones, each beginning with "&"; they do not change the content
}

// Query returns the command with its options.
func (w Write) Query(path string) string {
	return fmt.Sprintf("files/write?arg=%s&offset=%d&truncate=%t%s", path, w.Offset, w.Truncate,
		w.Options)
}

// Apply returns the content of a file after the write.
func (w Write) Apply(old []byte) []byte {
	if w.Truncate {
		old = nil
	}
	content := slices.Concat(old, make([]byte, max(w.Offset+len(w.Data)-len(old), 0)))
	copy(content[w.Offset:], w.Data)
	return content
}

// RandomWrite returns a write to a file of the given size. It prefers the ends of the file.
func RandomWrite(rng *rand.Rand, size int) Write {
	pick := func(values ...int) int { return values[rng.IntN(len(values))] }
	w := Write{Truncate: rng.IntN(6) == 0,
		Offset: pick(0, size, size, rng.IntN(size+1), size+1+rng.IntN(200), size+rng.IntN(9000))}
	if w.Truncate {
		w.Offset = pick(0, 0, 0, rng.IntN(200))
	}
	length := pick(0, 1, 1+rng.IntN(40), 1+rng.IntN(40), rng.IntN(400), rng.IntN(400))
	if rng.IntN(12) == 0 {
		length = Chunk + pick(-1, 0, 1)
	}
	w.Data = testkit.Noise(rng.Uint64(), length)
	w.Options = []string{"", "", "&raw-leaves=true", "&raw-leaves=false"}[rng.IntN(4)]
	return w
}
