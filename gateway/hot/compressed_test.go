package hot

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/coding"
)

// texts is a cache over files of one block each.
type texts struct {
	*Cache
	stored     map[cid.Cid]blocks.Block
	generation uint64
}

func newTexts(memory int64) *texts {
	s := &texts{stored: make(map[cid.Cid]blocks.Block)}
	get := func(_ context.Context, id cid.Cid) (blocks.Block, error) {
		if b := s.stored[id]; b != nil {
			return b, nil
		}
		return nil, errors.New("denied")
	}
	s.Cache = New(Options{Fetch: get, Local: get, Memory: memory,
		Generation: func() uint64 { return s.generation }})
	return s
}

// add stores a text that compresses to about this size.
func (s *texts) add(size int) Compression {
	noise := make([]byte, size)
	_, _ = rand.Read(noise)
	b := merkledag.NewRawNode(hex.AppendEncode(nil, noise))
	s.stored[b.Cid()] = b
	return Compression{Coding: coding.Gzip, File: b.Cid()}
}

func TestCompressedCopiesAreBounded(t *testing.T) {
	s := newTexts(minMemory)
	for range 12 {
		if body, err := s.Compress(t.Context(), s.add(256<<10)); body == nil {
			t.Fatalf("no copy: %v", err)
		}
	}
	s.compressed.CleanUp()
	if got := s.Stats()["compressed"]; got.Bytes > minMemory/compressedShare || got.Bytes == 0 {
		t.Errorf("%+v", got)
	}
	huge := s.add(minMemory / compressedShare / fileShare)
	_, _ = s.Compress(t.Context(), huge)
	if body, known := s.Compressed(huge); body != nil || !known {
		t.Errorf("a copy that is too large: %d bytes, remembered: %t", len(body), known)
	}
}

func TestDenialRemovesCompressedCopies(t *testing.T) {
	s := newTexts(minMemory)
	k := s.add(1000)
	if body, err := s.Compress(t.Context(), k); body == nil {
		t.Fatalf("no copy: %v", err)
	}
	delete(s.stored, k.File)
	s.generation++
	if body, err := s.Compress(t.Context(), k); body != nil || err == nil {
		t.Errorf("%d bytes, error: %v", len(body), err)
	}
}

func TestNothingIsCompressedWithoutACache(t *testing.T) {
	s := newTexts(-1)
	if body, err := s.Compress(t.Context(), s.add(1000)); body != nil || err != nil {
		t.Errorf("%d bytes, error: %v", len(body), err)
	}
}
