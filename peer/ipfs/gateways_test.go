package ipfs

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/weburl"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

func TestGatewaysAreAskedForPublicPinsOnly(t *testing.T) {
	node, block := newNode(t), rawBlocks(1)[0]
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(block.RawData())
	}))
	defer gateway.Close()
	members, err := Members(node)
	if err != nil {
		t.Fatal(err)
	}
	members.UseGateways(exchange.Gateways{URLs: []weburl.URL{weburl.URL(gateway.URL)},
		Denied: makeTree(t, "denied").root.Cid().Equals, Logger: slog.New(slog.DiscardHandler)})
	pins, pin := newPins(t, node), pinOf(block, clusterapi.PinModeRecursive)

	pin.Name = authz.PrivatePin + "s3://bucket"
	err = pins.FetchOnto(t.Context(), pin,
		FetchOptions{Watch: func(time.Duration) error { return ErrNoProgress }})
	if !errors.Is(err, ErrNoProgress) {
		t.Errorf("a private pin: %v", err)
	}
	pin.Name = "public"
	err = pins.FetchOnto(within(t, 20*time.Second), pin, FetchOptions{})
	if err != nil {
		t.Errorf("a public pin: %v", err)
	}
}
