package holdings

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// failingPeer is a peer on which all its pins have a long error.
type failingPeer struct {
	settled
	pins     []clusterapi.Pin
	followed chan struct{} // closed when Follow returns
}

func (p failingPeer) EachPending(_ context.Context, _ reconcile.StatusQuery,
	differs func(clusterapi.PinInfo, pinstatus.Progress) error, _ func(clusterapi.Cid) error) error {
	for _, pin := range p.pins {
		status := clusterapi.PinInfoShort{Status: clusterapi.TrackerStatusPinError,
			Error: strings.Repeat("x", maxError)}
		if err := differs(clusterapi.PinInfo{Cid: pin.Cid, PinInfoShort: status},
			pinstatus.Progress{}); err != nil {
			return err
		}
	}
	return nil
}

func (p failingPeer) Follow(ctx context.Context, f func(reconcile.Change) error) error {
	defer close(p.followed)
	for _, pin := range p.pins {
		if err := f(reconcile.Change{Cid: pin.Cid,
			Status: clusterapi.TrackerStatusPinError}); err != nil {
			return err
		}
	}
	<-ctx.Done()
	return ctx.Err()
}

func TestLongReportArrives(t *testing.T) {
	pins := queriedPins(t, 250) // a megabyte of errors
	client, server := connect(t, failingPeer{pins: pins}, slog.DiscardHandler)
	r := client.requestReport(t.Context(), server.o.Host.ID(), reconcile.StatusQuery{}, nil)
	for i, pin := range pins {
		got, _ := r.statusOf(pin)
		if got.Status != clusterapi.TrackerStatusPinError || len(got.Error) != maxError {
			t.Fatalf("pin %d has the status %s, %v", i, got.Status, r.err)
		}
	}
}

func TestChangesArriveUntilTheFollowerLeaves(t *testing.T) {
	local := failingPeer{pins: queriedPins(t, 3), followed: make(chan struct{})}
	client, server := connect(t, local, slog.DiscardHandler)
	left, enough := local.pins, errors.New("enough")
	err := client.Follow(t.Context(), server.o.Host.ID(), func(c reconcile.Change) error {
		if c.Cid != left[0].Cid || c.Status != clusterapi.TrackerStatusPinError {
			t.Errorf("got %+v, want the failure of %s", c, left[0].Cid)
		}
		if left = left[1:]; len(left) == 0 {
			return enough
		}
		return nil
	})
	if !errors.Is(err, enough) {
		t.Error(err)
	}
	<-local.followed
}
