package peer

import (
	"errors"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// A change with a revision fails if the pin has changed since.
func TestConditionalChanges(t *testing.T) {
	addr := freePorts(t, 1)[0]
	r := startPeer(t, testOptions(t.TempDir(), addr))
	r.awaitReady()
	root, _ := r.addTree("conditional")
	a, c, ctx := r.API(), clusterapi.NewCid(root.Cid()), authz.AsOperator(t.Context())
	if _, _, err := a.PinRevision(ctx, c); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("the revision of no pin: %v", err)
	}
	if _, err := a.RepinAt(ctx, c, clusterapi.PinOptions{}, 1); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("repin of no pin: %v", err)
	}
	if _, err := a.Pin(ctx, c,
		clusterapi.PinOptions{Name: "first", Metadata: map[string]string{"k": "v"}}); err != nil {
		t.Fatal(err)
	}
	pin, old, err := a.PinRevision(ctx, c)
	testkit.Must(t, err)
	o := pin.PinOptions
	o.Name = "second"
	if pin, err := a.RepinAt(ctx, c, o, old); err != nil || pin.Name != "second" ||
		pin.Metadata["k"] != "v" {
		t.Errorf("repin: %+v, %v", pin, err)
	}
	o.Name = "third"
	_, errRepin := a.RepinAt(ctx, c, o, old)
	errUnpin := a.Remove(ctx, "removal", c, old)
	if !errors.Is(errRepin, consensus.ErrConflict) || !errors.Is(errUnpin, consensus.ErrConflict) {
		t.Errorf("changes of an old pin: %v, %v", errRepin, errUnpin)
	}
	pin, now, err := a.PinRevision(ctx, c)
	if err != nil || pin.Name != "second" || now == old {
		t.Errorf("the pin is %+v, %v", pin, err)
	}
	if err := a.Remove(ctx, "removal", c, now); err != nil {
		t.Errorf("unpin: %v", err)
	}
	if _, _, err := a.PinRevision(ctx, c); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("after the unpin: %v", err)
	}
}
