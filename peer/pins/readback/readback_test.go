package readback

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/link"
)

// alone is a member that calls only itself.
type alone struct{ link.Members }

func (alone) ID() peer.ID                 { return "self" }
func (alone) Handle(string, http.Handler) {}

// disk has reads that take an hour each.
type disk struct {
	*Reads
	revision, reads atomic.Uint64
	damaged         atomic.Bool
}

var errDamaged = errors.New("damaged")

func newDisk(t *testing.T) *disk {
	d := new(disk)
	read := func() error {
		time.Sleep(time.Hour)
		if d.reads.Add(1); d.damaged.Load() {
			return errDamaged
		}
		return nil
	}
	d.Reads = Open(Options{Members: alone{}, Logger: slog.New(slog.DiscardHandler),
		Entry: func(_ context.Context, c clusterapi.Cid) (pinset.Entry, error) {
			return pinset.Entry{Pin: clusterapi.PinCid(c), Revision: d.revision.Load()}, nil
		},
		ReadPin:    func(context.Context, clusterapi.Pin) error { return read() },
		ReadShared: func(context.Context, peer.ID) error { return read() }})
	t.Cleanup(func() { d.Close() })
	return d
}

// A success counts for one revision and a limited time.
func TestReadsOfAPin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, c := newDisk(t), clusterapi.NewCid(cid.MustParse("bafkqaaa"))
		expect := func(when string, reads uint64, wantErr error) {
			t.Helper()
			intact, err := d.Pin(t.Context(), "self", c)
			if n := d.reads.Swap(0); n != reads || !errors.Is(err, wantErr) || intact != (err == nil) {
				t.Errorf("%s: %t, %v after %d reads, want %v after %d", when, intact, err, n, wantErr, reads)
			}
		}
		d.damaged.Store(true)
		expect("with damage", 1, errDamaged)
		d.damaged.Store(false)
		expect("after its repair", 1, nil)
		expect("for another member", 0, nil)
		time.Sleep(validFor)
		expect("much later", 1, nil)
		d.revision.Add(1)
		expect("after a change of the pin", 1, nil)
	})
}

// The read before a removal outlives its requests, and a later one gets its result.
func TestSharedReadGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		for _, wantErr := range []error{errDamaged, nil} {
			d.damaged.Store(wantErr != nil)
			if done, err := d.Shared(t.Context(), "self", "other"); done || err != nil {
				t.Fatalf("during the read: %t, %v", done, err)
			}
			time.Sleep(time.Hour)
			done, err := d.Shared(t.Context(), "self", "other")
			if done != (wantErr == nil) || !errors.Is(err, wantErr) {
				t.Errorf("after the read: %t, %v, want %v", done, err, wantErr)
			}
		}
	})
}
