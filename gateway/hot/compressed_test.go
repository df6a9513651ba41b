package hot

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/coding"
	"github.com/underlay/underlay/gateway/limits"
)

// texts is a cache over files of one block each.
type texts struct {
	*Cache
	stored     map[cid.Cid]blocks.Block
	generation uint64
	arrived    chan struct{} // reads wait until it is closed; nil: they do not
}

func newTexts(t *testing.T, memory int64) *texts {
	ts := &texts{stored: make(map[cid.Cid]blocks.Block)}
	background := limits.NewBackground()
	t.Cleanup(background.Close)
	get := func(ctx context.Context, id cid.Cid) (blocks.Block, error) {
		if ts.arrived != nil {
			select {
			case <-ts.arrived:
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		if b := ts.stored[id]; b != nil {
			return b, nil
		}
		return nil, errors.New("denied")
	}
	ts.Cache = New(Options{Fetch: get, Local: get, Memory: memory, Background: background,
		Generation: func() uint64 { return ts.generation }})
	return ts
}

// add stores a text that compresses to about this size.
func (ts *texts) add(size int) Compression {
	noise := make([]byte, size)
	_, _ = rand.Read(noise)
	// Without any repetition, gzip stores a text as it is.
	b := merkledag.NewRawNode(hex.AppendEncode(make([]byte, 64), noise))
	ts.stored[b.Cid()] = b
	return Compression{Coding: coding.Gzip, File: b.Cid()}
}

// finished returns a copy, however long the machine takes for it.
func (ts *texts) finished(t *testing.T, k Compression) []byte {
	body, p := ts.startCopy(t.Context(), k)
	if p == nil {
		return body
	}
	<-p.done
	return p.body
}

func TestCompressedCopiesAreBounded(t *testing.T) {
	s := newTexts(t, minMemory)
	for range 12 {
		if s.finished(t, s.add(256<<10)) == nil {
			t.Fatal("no copy")
		}
	}
	s.compressed.CleanUp()
	if got := s.Stats()["compressed"]; got.Bytes > minMemory/compressedShare || got.Bytes == 0 {
		t.Errorf("%+v", got)
	}
	huge := s.add(minMemory / compressedShare / fileShare)
	s.finished(t, huge)
	if body, known := s.Compressed(huge); body != nil || !known {
		t.Errorf("a copy that is too large: %d bytes, remembered: %t", len(body), known)
	}
}

func TestDenialRemovesCompressedCopies(t *testing.T) {
	s := newTexts(t, minMemory)
	k := s.add(1000)
	if s.finished(t, k) == nil {
		t.Fatal("no copy")
	}
	delete(s.stored, k.File)
	s.generation++
	if body := s.finished(t, k); body != nil {
		t.Errorf("%d bytes", len(body))
	}
}

func TestNothingIsCompressedWithoutACache(t *testing.T) {
	s := newTexts(t, -1)
	if body := s.Compress(t.Context(), s.add(1000)); body != nil {
		t.Errorf("%d bytes", len(body))
	}
}

// Only the visitors of the first second wait for a slow copy, even if it has to wait for its turn.
func TestSlowCopiesAreMadeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTexts(t, minMemory)
		s.arrived = make(chan struct{})
		var files []Compression
		for range maxCompressing + 1 {
			files = append(files, s.add(1000))
		}
		for _, k := range files {
			shortCtx, hangUp := context.WithTimeout(t.Context(), compressWait/4)
			defer hangUp()
			for _, visit := range []struct {
				ctx  context.Context
				wait time.Duration
			}{{shortCtx, compressWait / 4}, {t.Context(), compressWait * 3 / 4}, {t.Context(), 0}} {
				began := time.Now()
				if body := s.Compress(visit.ctx, k); body != nil || time.Since(began) != visit.wait {
					t.Errorf("%d bytes after %s, want none after %s", len(body), time.Since(began), visit.wait)
				}
			}
		}
		close(s.arrived)
		synctest.Wait()
		for _, k := range files {
			if body, _ := s.Compressed(k); body == nil {
				t.Error("the work has ended with its visitors")
			}
		}
		if got := s.Stats()["compressed"].Misses; got != uint64(len(files)) {
			t.Errorf("%d files were compressed %d times", len(files), got)
		}
	})
}

// Copies whose blocks never come do not pile up, and give up their turn.
func TestPendingCopiesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTexts(t, minMemory)
		s.arrived = make(chan struct{})
		s.o.Timeout = time.Minute
		var last *pendingCopy
		for range maxPending {
			_, last = s.startCopy(t.Context(), s.add(100))
		}
		if _, p := s.startCopy(t.Context(), s.add(100)); p != nil {
			t.Error("one more copy is pending")
		}
		<-last.done
		if got := s.Stats()["compressed"]; got.Misses != 0 || got.Entries != 0 {
			t.Errorf("%+v", got)
		}
	})
}
