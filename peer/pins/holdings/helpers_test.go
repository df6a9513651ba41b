package holdings

import (
	"testing"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/hosttest"
)

// connectedHosts returns two hosts on loopback that are connected.
func connectedHosts(t testing.TB) (a, b host.Host) {
	t.Helper()
	hosts := make([]host.Host, 2)
	for i := range hosts {
		hosts[i] = hosttest.New(t, libp2p.DisableRelay(),
			libp2p.DisableMetrics(), libp2p.ResourceManager(&network.NullResourceManager{}))
	}
	a, b = hosts[0], hosts[1]
	testkit.Connect(t, a, b)
	return a, b
}
