package peer

import (
	"cmp"
	"errors"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins"
)

// A pin that exceeds its quota is removed, unless another owner has pinned the CID since.
func TestQuotaRemovesOnlyItsOwnPins(t *testing.T) {
	r := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0"))
	r.awaitReady()
	limited := authz.WithOwner(t.Context(), authz.Owner{Name: "token limited", MaxBytes: 1000})
	other := authz.WithOwner(t.Context(), authz.Owner{Name: "token other", MaxBytes: 5000})
	add := func(c clusterapi.Cid) error {
		_, err := r.API().PinUploaded(authz.AsOperator(t.Context()),
			pins.Write{Merge: true}, c, clusterapi.PinOptions{}, nil)
		return err
	}
	for name, test := range map[string]struct {
		again func(clusterapi.Cid) error
		stays bool
	}{
		"nobody": {func(clusterapi.Cid) error { return nil }, false},
		"the same": {func(c clusterapi.Cid) error {
			_, err := r.API().Pin(limited, c, clusterapi.PinOptions{})
			return err
		}, false},
		"one without a quota": {func(c clusterapi.Cid) error {
			_, err := r.API().Pin(authz.AsOperator(t.Context()), c, clusterapi.PinOptions{})
			return err
		}, true},
		"one with another": {func(c clusterapi.Cid) error {
			_, err := r.API().Pin(other, c, clusterapi.PinOptions{})
			return err
		}, true},
		"one who adds by REST": {add, true},
		"many at once": {func(c clusterapi.Cid) error {
			return r.API().ChangePins(authz.AsOperator(t.Context()),
				[]pins.Change{{Op: pinset.PinOp(clusterapi.PinCid(c))}})[0]
		}, true},
		"an import": {func(c clusterapi.Cid) error {
			return r.restorePin(clusterapi.PinCid(c))
		}, true},
		"only the cluster, for other holders,": {func(c clusterapi.Cid) error {
			ctx := authz.AsOperator(t.Context())
			entry, err := r.consensus.Local().Entry(ctx, c)
			if err != nil {
				return err
			}
			entry.Pin.Allocations = []peer.ID{r.ID()}
			done, err := r.consensus.Commit(ctx, consensus.CommitOptions{Maintenance: true}, entry.Op())
			return cmp.Or(err, done.Err())
		}, false},
	} {
		root, _ := tree(t, name) // not stored, so that nobody knows the size
		c := clusterapi.NewCid(root.Cid())
		if _, err := r.API().Pin(limited, c, clusterapi.PinOptions{}); err != nil {
			t.Fatal(err)
		}
		if err := test.again(c); err != nil {
			t.Fatalf("%s pins it again: %v", name, err)
		}
		if _, err := r.consensus.Commit(authz.AsOperator(t.Context()), consensus.CommitOptions{},
			pinset.SettleOp(c, 1<<20)); err != nil {
			t.Fatal(err)
		}
		if _, err := r.committed(root.Cid()); errors.Is(err, state.ErrNotFound) == test.stays {
			t.Errorf("%s has pinned it again: %v", name, err)
		}
	}
}
