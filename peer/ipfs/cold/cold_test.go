package cold

import (
	"context"
	"errors"
	"net/http"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

func placeIn(bucket *storetest.Store) *Place {
	return New(Options{Place: "s3://" + storetest.Bucket + "/cold", Client: bucket.Client(),
		S3: api.S3Access{Endpoint: "http://store.invalid", Key: storetest.Key, Secret: storetest.Secret}})
}

// storeIn returns a new store with one pack.
func storeIn(t *testing.T, p *Place, owner Owner, pack []byte) (s *Store, name string) {
	t.Helper()
	s, err := p.Open(t.TempDir())
	testkit.Must(t, err)
	t.Cleanup(s.Close)
	name = NewName()
	testkit.Must(t, errors.Join(s.Renew(t.Context(), owner, false),
		s.Upload(t.Context(), name, []byte("list"), pack)))
	return s, name
}

func TestStoresAreListedAndRemovedOneByOne(t *testing.T) {
	places := map[string]*Place{"directory": New(Options{Place: t.TempDir()})}
	for _, provider := range storetest.Providers() {
		places[provider.Name] = placeIn(storetest.New(provider))
	}
	for name, p := range places {
		t.Run(name, func(t *testing.T) {
			gone, _ := storeIn(t, p, Owner{"one", "a"}, []byte("pack"))
			stays, pack := storeIn(t, p, Owner{"two", "b"}, []byte("content"))
			testkit.Must(t, p.put(t.Context(), "backups/packs/other.car", nil))
			if all, err := p.Stores(t.Context()); err != nil || len(all) != 2 {
				t.Fatalf("%+v, %v", all, err)
			}
			testkit.Must(t, p.RemoveStore(t.Context(), gone.ID()))
			all, err := p.Stores(t.Context())
			if err != nil || len(all) != 1 || all[0].ID != stays.ID() || all[0].Packs != 1 ||
				all[0].Owner != (Owner{"two", "b"}) || time.Since(all[0].LastToken) > time.Hour {
				t.Fatalf("%+v, %v", all, err)
			}
			if data, err := stays.Read(t.Context(), Range{pack, 3, 4}); string(data) != "tent" {
				t.Errorf("%q, %v", data, err)
			}
			for _, id := range []string{"", ".", "backups", stays.ID() + "/packs"} {
				if p.RemoveStore(t.Context(), id) == nil {
					t.Errorf("%q was removed", id)
				}
			}
		})
	}
}

func TestFailingRoundsDoNotHeapUpTokens(t *testing.T) {
	for name, denied := range map[string]func(*http.Request) bool{
		"write":  func(r *http.Request) bool { return r.Method == http.MethodPut },
		"delete": func(r *http.Request) bool { return r.Method == http.MethodDelete },
		"list":   func(r *http.Request) bool { return r.URL.Query().Has("list-type") },
	} {
		bucket := storetest.New(storetest.AWS())
		s, _ := storeIn(t, placeIn(bucket), Owner{}, nil)
		bucket.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			if denied(r) {
				storetest.Refusal{Status: http.StatusForbidden, Code: "AccessDenied"}.Write(w)
			}
			return denied(r)
		})
		for range 10 {
			if s.Renew(t.Context(), Owner{}, true) == nil {
				t.Fatalf("a key that cannot %s has passed", name)
			}
		}
		tokens := bucket.List("cold/" + s.path(tokenDir))
		if len(tokens) > 2 || len(s.read().Own) > 2 || s.Rounds().Count > 0 {
			t.Errorf("%s: %v, %+v", name, tokens, s.read())
		}
		bucket.Intercept(nil)
		if err := s.Renew(t.Context(), Owner{}, true); err != nil || s.Rounds().OtherDisk {
			t.Errorf("%s, afterwards: %v, %+v", name, err, s.read())
		}
	}
}

func TestAHintedReadEndsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := storetest.New(storetest.AWS())
		s, name := storeIn(t, placeIn(bucket), Owner{}, make([]byte, maxAheadRanges))
		bucket.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			<-r.Context().Done()
			return true
		})
		for offset := range uint32(maxAheadRanges) {
			s.Hint(Range{name, offset, 1})
			synctest.Wait()
		}
		began := time.Now()
		_, err := s.Read(t.Context(), Range{name, maxAheadRanges - 1, 1})
		if took := time.Since(began); err == nil || took > shortTimeout {
			t.Errorf("got %v after %s", err, took)
		}
	})
}

func TestHintsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := storetest.New(storetest.AWS())
		s, name := storeIn(t, placeIn(bucket), Owner{}, make([]byte, 2*maxAheadRanges))
		var running atomic.Int64
		proceed := make(chan struct{})
		bucket.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Header.Get("Range") != "bytes=0-0" {
				running.Add(1)
				<-proceed
			}
			return false
		})
		for i := range uint32(maxAheadRanges + 10) {
			s.Hint(Range{name, 1 + i, 1})
		}
		synctest.Wait()
		if running.Load() != maxAheadReads || len(s.ahead.fetches) != maxAheadRanges {
			t.Errorf("%d requests for %d ranges", running.Load(), len(s.ahead.fetches))
		}
		if _, err := s.Read(t.Context(), Range{name, 0, 1}); err != nil {
			t.Errorf("another reader: %v", err)
		}
		for i := range uint32(maxReads) {
			go s.Read(t.Context(), Range{name, 1 + i, 2})
		}
		synctest.Wait()
		if _, _, err := s.ReadNow(t.Context(), Range{name, 0, 1}); err != nil {
			t.Errorf("a probe beside many readers: %v", err)
		}
		close(proceed)
		time.Sleep(maxAheadAge)
		if s.DropUnread(); s.ahead.bytes != 0 {
			t.Errorf("%d unread bytes stay", s.ahead.bytes)
		}
	})
}

// hungFolder is a directory whose reads ignore their context, as the kernel does.
type hungFolder struct {
	folder.Direct
	reads  *atomic.Int64
	mended chan struct{}
}

func (f hungFolder) ReadAt(context.Context, string, []byte, int64) (int, error) {
	f.reads.Add(1)
	<-f.mended
	return 0, os.ErrClosed
}

func TestAHungDirectoryBlocksOnlyItsReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(Options{Place: t.TempDir()})
		s, name := storeIn(t, p, Owner{}, []byte("pack"))
		hung := hungFolder{p.folder, new(atomic.Int64), make(chan struct{})}
		p.folder = hung
		defer close(hung.mended)
		for range 2 * maxReads {
			began := time.Now()
			_, err := s.Read(t.Context(), Range{name, 0, 1})
			if err == nil || errors.Is(err, context.DeadlineExceeded) || time.Since(began) != shortTimeout {
				t.Fatalf("after %s: %v", time.Since(began), err)
			}
		}
		if hung.reads.Load() != maxReads {
			t.Errorf("%d threads hang", hung.reads.Load())
		}
	})
}
