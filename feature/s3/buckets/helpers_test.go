package buckets

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// OpenStore returns the store of a real peer that is alone. Its new buckets are on IPFS.
func OpenStore(t testing.TB) *Store { return storeOf(t, peertest.Start(t, nil)) }

func storeOf(t testing.TB, p *peer.Peer) *Store {
	names, err := sites.Open(p, sites.Options{Account: accounts.OwnerNamed,
		Logger: slog.New(slog.DiscardHandler)})
	testkit.Must(t, err)
	s := New(Options{State: p.Replicated(), Pins: p.Pinset(), Sites: names,
		Blocks: p.Node().Blockstore,
		DAG:    p.Node().DAG, Owner: func(id string) authz.Owner { return authz.Owner{Name: id} },
		Now: p.Now, CheckCopies: p.CheckCopies, Sealer: p.Secrets(),
		Documents: noReaders{}, DefaultKind: OnIPFS})
	p.Replicated().Quotas.SetInterimFinder(s.InterimPins)
	return s
}

// noReaders interprets documents that let nobody read.
type noReaders struct{ Documents }

func (noReaders) Readers(*Bucket) ([]api.Readers, error) { return nil, nil }

// Make creates a bucket.
func (s *Store) Make(t testing.TB, name string, with Settings) *Bucket {
	testkit.Must(t, s.Create(authz.AsOperator(t.Context()), name, with))
	b, err := s.Bucket(authz.AsOperator(t.Context()), name)
	testkit.Must(t, err)
	return b
}

// turn sets the kind of a bucket, even if it has objects.
func (b *Bucket) turn(ctx context.Context, kind Kind) error { return b.setKind(ctx, kind, true) }

func put(t testing.TB, b *Bucket, o Object, text string) Object {
	t.Helper()
	o, err := b.Put(authz.AsOperator(t.Context()), o, FromReader(strings.NewReader(text)), nil)
	testkit.Must(t, err)
	return o
}

// Fill stores many objects with the same content, much faster than Put.
func (b *Bucket) Fill(t testing.TB, n int, key func(int) string) {
	o := put(t, b, Object{Key: "first", Type: "text/plain"}, "content")
	o.Checksum = Checksum{Algorithm: "CRC32", Value: "/sUwqQ=="}
	for from := 0; from < n; from += 2000 {
		testkit.Must(t, b.commit(authz.AsOperator(t.Context()), nil,
			func(ctx context.Context, c *change) (err error) {
				for i := from; i < min(n, from+2000) && err == nil; i++ {
					o.Key = key(i)
					_, err = c.push(ctx, Object{}, o)
				}
				return err
			}))
	}
}

// isEmpty checks that no record of an object and no pin is left.
func isEmpty(t *testing.T, s *Store) {
	t.Helper()
	left, err := s.o.State.Values(t.Context(), "object/")
	testkit.Must(t, err)
	for _, v := range left {
		t.Errorf("the record %.60s is left", v.Key)
	}
	if n, err := s.o.State.Local().Len(t.Context()); n != 0 || err != nil {
		t.Errorf("got %d pins, %v, want none", n, err)
	}
}

// checkCount compares the running totals with a listing.
func (b *Bucket) checkCount(t *testing.T, when string) {
	t.Helper()
	var listed, size uint64
	for o, err := range b.Current(authz.AsOperator(t.Context())) {
		testkit.Must(t, err)
		listed++
		size += uint64(o.Size)
	}
	if objects, bytes, err := b.Count(); objects != listed || bytes != size || err != nil {
		t.Fatalf("%s: counted %d objects of %d bytes, %v, want %d of %d", when, objects, bytes, err,
			listed, size)
	}
}
