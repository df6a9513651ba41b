package members

import (
	"bytes"
	"crypto/rand"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"

	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/test/testkit"
)

// eventually polls until ok holds.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	testkit.Eventually(t, 20*time.Second, what, ok)
}

func testID(t testing.TB) peer.ID {
	t.Helper()
	id, err := test.RandPeerID()
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func testKey(t testing.TB) crypto.PrivKey {
	t.Helper()
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func testSecrets() *link.Secrets { return link.NewSecrets(bytes.Repeat([]byte{1}, 32)) }

// newHost opens a host of the private network.
func newHost(t testing.TB) host.Host {
	t.Helper()
	return hostWithKey(t, testKey(t))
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
	if err := a.Connect(t.Context(), peer.AddrInfo{ID: b.ID(), Addrs: b.Addrs()}); err != nil {
		t.Fatal(err)
	}
	return a, b
}
