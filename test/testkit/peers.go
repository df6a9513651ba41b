package testkit

import (
	"crypto/rand"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Key returns a new Ed25519 key.
func Key(t testing.TB) crypto.PrivKey {
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	Must(t, err)
	return key
}

// PeerID returns the ID of a new key.
func PeerID(t testing.TB) peer.ID {
	id, err := peer.IDFromPrivateKey(Key(t))
	Must(t, err)
	return id
}

// Connect makes one host dial another.
func Connect(t testing.TB, from, to host.Host) {
	t.Helper()
	Must(t, from.Connect(t.Context(), *host.InfoFromHost(to)))
}
