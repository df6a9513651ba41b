package ipns

import (
	"testing"
	"time"

	dhtpb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/dhttest"
)

// No reply of a DHT server crashes a peer that publishes a name, or counts as a stored record.
func TestBadRepliesOfADHTServer(t *testing.T) {
	n := newNames(t, newState(t))
	publish := func(t *testing.T, _ peer.ID) {
		key, name := newKey(t)
		raw, err := sign(key, newPath(t, "content"), 1, time.Now().Add(time.Hour), time.Minute)
		testkit.Must(t, err)
		if held := n.storeExternally(t.Context(), name, raw); held != nil {
			t.Errorf("the server counts as a holder of the record %q", held)
		}
	}
	for _, kind := range []dhtpb.Message_MessageType{dhtpb.Message_PUT_VALUE,
		dhtpb.Message_GET_VALUE, dhtpb.Message_FIND_NODE} {
		t.Run(kind.String(), func(t *testing.T) { dhttest.EachBadReply(t, n.network(), kind, publish) })
	}
}
