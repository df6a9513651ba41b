package holdings

import (
	"testing"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/test/testkit"
)

// connectedHosts returns two hosts on loopback that are connected.
func connectedHosts(t testing.TB) (a, b host.Host) {
	t.Helper()
	hosts := make([]host.Host, 2)
	for i := range hosts {
		h, err := libp2p.New(libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"), libp2p.DisableRelay(),
			libp2p.DisableMetrics(), libp2p.ResourceManager(&network.NullResourceManager{}))
		if err != nil {
			t.Fatalf("open host: %v", err)
		}
		t.Cleanup(func() {
			if err := h.Close(); err != nil {
				t.Errorf("close host: %v", err)
			}
		})
		hosts[i] = h
	}
	a, b = hosts[0], hosts[1]
	testkit.Connect(t, a, b)
	return a, b
}
