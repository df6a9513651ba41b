package reconcile

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/syncs"
)

func collect(stream func(func(clusterapi.PinInfo) error) error) (infos []clusterapi.PinInfo,
	err error) {
	err = stream(func(info clusterapi.PinInfo) error {
		infos = append(infos, info)
		return nil
	})
	return infos, err
}

// allKinds prepares one CID of each status that follows from the pinset and the local pins alone.
// No worker runs.
func allKinds(r *rig) map[clusterapi.TrackerStatus]clusterapi.Pin {
	pinned, remote, lost, queued := r.addTree("pinned"), r.addTree("remote"), r.addTree("lost"),
		r.addTree("queued")
	meta := r.addTree("meta").pin(0)
	meta.Type = clusterapi.MetaType
	kinds := map[clusterapi.TrackerStatus]clusterapi.Pin{
		clusterapi.TrackerStatusPinned:               pinned.pin(clusterapi.PinModeRecursive),
		clusterapi.TrackerStatusRemote:               remote.pinOn(other),
		clusterapi.TrackerStatusUnexpectedlyUnpinned: lost.pin(clusterapi.PinModeRecursive),
		clusterapi.TrackerStatusPinQueued:            queued.pin(clusterapi.PinModeRecursive),
		clusterapi.TrackerStatusSharded:              meta,
	}
	for _, pin := range kinds {
		r.feed.set(pin)
	}
	r.pinLocally(kinds[clusterapi.TrackerStatusPinned])
	close(r.feed.ready)
	r.Hint(kinds[clusterapi.TrackerStatusPinQueued].Cid.Cid)
	kinds[clusterapi.TrackerStatusUnpinned] = makeTree(r.t, "unknown").pin(0)
	return kinds
}

func TestStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		for want, pin := range allKinds(g) {
			info := g.status(pin)
			if info.Status != want || info.Cid != pin.Cid {
				t.Errorf("%s: status of %s is %v, want %v", pin.Name, info.Cid, info.Status, want)
			}
			if info.Peer != self || info.PeerName != "one" || info.IPFS != g.node.ID() ||
				info.TS.IsZero() {
				t.Errorf("%s: described as of %s %q, node %s, at %s", pin.Name, info.Peer, info.PeerName,
					info.IPFS, info.TS)
			}
			if named := want != clusterapi.TrackerStatusUnpinned; named && info.Name != pin.Name {
				t.Errorf("%s: name is %q", pin.Name, info.Name)
			}
			hasError := want == clusterapi.TrackerStatusUnexpectedlyUnpinned
			if hasError != (info.Error != "") {
				t.Errorf("%s: error is %q", pin.Name, info.Error)
			}
		}
		if n := g.Queued(); n != 1 {
			t.Errorf("queue size is %d", n)
		}
	})
}

func TestUntrackedIsUnpinnedWhileQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		close(g.feed.ready)
		pin := g.addTree("gone").pin(0)
		g.Hint(pin.Cid.Cid)
		if got := g.status(pin).Status; got != clusterapi.TrackerStatusUnpinned {
			t.Errorf("status is %v", got)
		}
		if n := g.Queued(); n != 1 {
			t.Errorf("queue size is %d", n)
		}
	})
}

func TestStatusAllFilters(t *testing.T) {
	everything := []clusterapi.TrackerStatus{
		clusterapi.TrackerStatusPinned, clusterapi.TrackerStatusRemote,
		clusterapi.TrackerStatusUnexpectedlyUnpinned,
		clusterapi.TrackerStatusPinQueued, clusterapi.TrackerStatusSharded,
	}
	for _, r := range []struct {
		name   string
		filter clusterapi.TrackerStatus
		want   []clusterapi.TrackerStatus
	}{
		{"no filter", clusterapi.TrackerStatusUndefined, everything},
		{"one", clusterapi.TrackerStatusPinned, everything[:1]},
		{"two", clusterapi.TrackerStatusPinned | clusterapi.TrackerStatusRemote, everything[:2]},
		{"queued of both kinds", clusterapi.TrackerStatusQueued, everything[3:4]},
		{"none has it", clusterapi.TrackerStatusUnpinning, nil},
	} {
		runVirtual(t, r.name, func(t *testing.T) {
			g := newRig(t)
			allKinds(g)
			infos, err := collect(func(out func(clusterapi.PinInfo) error) error {
				return g.StatusAllLocal(t.Context(), r.filter, out)
			})
			var got []clusterapi.TrackerStatus
			for _, info := range infos {
				got = append(got, info.Status)
			}
			slices.Sort(got)
			if want := slices.Sorted(slices.Values(r.want)); err != nil || !slices.Equal(got, want) {
				t.Errorf("got %v, %v; want %v", got, err, want)
			}
		})
	}
}

func TestStatusAllEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		allKinds(g)
		for name, stream := range map[string]func(context.Context, func(clusterapi.PinInfo) error) error{
			"status": func(ctx context.Context, out func(clusterapi.PinInfo) error) error {
				return g.StatusAllLocal(ctx, clusterapi.TrackerStatusUndefined, out)
			},
			"recover": g.RecoverAllLocal,
		} {
			ctx, cancel := context.WithCancel(t.Context())
			out, done := make(chan clusterapi.PinInfo), make(chan error, 1)
			send := func(info clusterapi.PinInfo) error { return syncs.Send(ctx, out, info) }
			go func() { done <- stream(ctx, send) }()
			cancel() // without a reader
			if err := <-done; !errors.Is(err, context.Canceled) {
				t.Errorf("%s: error is %v", name, err)
			}
		}
	})
}
