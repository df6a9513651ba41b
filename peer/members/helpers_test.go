package members

import (
	"bytes"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/metrics"

	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/test/testkit"
)

func testSecrets() *link.Secrets { return link.NewSecrets(bytes.Repeat([]byte{1}, 32)) }

// newHost opens a host of the private network.
func newHost(t testing.TB) host.Host {
	t.Helper()
	return hostWithKey(t, testkit.Key(t))
}

func hostWithKey(t testing.TB, key crypto.PrivKey, announce ...string) host.Host {
	t.Helper()
	h, err := link.OpenHost(link.HostOptions{Listen: "127.0.0.1:0", Key: key, Announce: announce,
		Secrets: testSecrets(), Bandwidth: metrics.NewBandwidthCounter()})
	if err != nil {
		t.Fatalf("open host: %v", err)
	}
	t.Cleanup(func() {
		if err := h.Close(); err != nil {
			t.Errorf("close host: %v", err)
		}
	})
	return h
}

// connectedHosts returns two hosts of one private network that are connected.
func connectedHosts(t testing.TB) (a, b host.Host) {
	t.Helper()
	a, b = newHost(t), newHost(t)
	testkit.Connect(t, a, b)
	return a, b
}
