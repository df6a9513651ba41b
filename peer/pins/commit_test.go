package pins

import (
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// A deploy script updates a pin to its own CID whenever the content is unchanged.
func TestUpdateToTheSameCIDKeepsTheOptions(t *testing.T) {
	r, ctx := start(t), authz.AsOperator(t.Context())
	c := pinsOn(t, 1, testkit.PeerID(t))[0].Cid
	expiry := time.Now().Add(time.Hour).Truncate(time.Second)
	// Without a pin there is nothing to copy, so the request's options count.
	_, err := r.Pin(ctx, c, clusterapi.PinOptions{PinUpdate: c, Name: "site", ExpireAt: expiry,
		Metadata: map[string]string{"k": "v"}, ReplicationFactorMin: -1, ReplicationFactorMax: -1})
	testkit.Must(t, err)
	for _, name := range []struct{ given, want string }{{"", "site"}, {"renamed", "renamed"}} {
		pin, err := r.Pin(ctx, c, clusterapi.PinOptions{PinUpdate: c, Name: name.given})
		if err != nil || pin.Name != name.want || pin.Metadata["k"] != "v" ||
			!pin.ExpireAt.Equal(expiry) || !pin.IsPinEverywhere() {
			t.Errorf("update with the name %q: %+v, %v", name.given, pin.PinOptions, err)
		}
	}
}
