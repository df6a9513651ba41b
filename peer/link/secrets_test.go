package link

import (
	"bytes"
	"errors"
	"testing"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit"
)

// hostWith opens a host with secrets that are numbers.
func hostWith(t testing.TB, secrets *Secrets) host.Host {
	t.Helper()
	h, err := OpenHost(HostOptions{Listen: "127.0.0.1:0", Key: testkit.Key(t), Secrets: secrets,
		Bandwidth: metrics.NewBandwidthCounter()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	return h
}

func secretOf(n byte) []byte { return bytes.Repeat([]byte{n}, 32) }

// A running host changes its secret and keeps its connections. Then members still come with the
// earlier secret, and strangers do not.
func TestSecretChangesWhileTheHostRuns(t *testing.T) {
	secrets := NewSecrets(secretOf(1))
	h := hostWith(t, secrets)
	to := peer.AddrInfo{ID: h.ID(), Addrs: h.Addrs()}
	before := hostWith(t, NewSecrets(secretOf(1)))
	testkit.Must(t, before.Connect(t.Context(), to))
	secrets.Use(secretOf(2), secretOf(1))
	member := hostWith(t, NewSecrets(secretOf(1)))
	connects := func(from host.Host) bool {
		if from.Connect(t.Context(), to) != nil {
			return false
		}
		// The other side may refuse it after the caller's part of the handshake.
		_, err := from.NewStream(t.Context(), h.ID(), "/ipfs/id/1.0.0")
		return err == nil
	}
	if connects(member) {
		t.Error("an earlier secret is enough although no members are known")
	}
	secrets.SetMemberCheck(func(id peer.ID) bool { return id == member.ID() })
	if !connects(member) {
		t.Error("a member cannot come with the earlier secret")
	}
	if connects(hostWith(t, NewSecrets(secretOf(1)))) {
		t.Error("a stranger comes with the earlier secret")
	}
	if !connects(hostWith(t, NewSecrets(secretOf(2)))) {
		t.Error("a stranger cannot come with the current secret")
	}
	if before.Network().Connectedness(h.ID()) != network.Connected {
		t.Error("the change has ended a connection")
	}
	secrets.Use(secretOf(2))
	addr := hostport(t, h)
	if _, err := Identify(t.Context(), addr, testkit.Key(t), NewSecrets(secretOf(1))); !errors.Is(err,
		ErrSecretDiffers) {
		t.Errorf("after the change the earlier secret gives %v", err)
	}
	if id, err := Identify(t.Context(), addr, testkit.Key(t), secrets); err != nil || id != h.ID() {
		t.Errorf("the current secret gives %s, %v", id, err)
	}
}

// A spare secret connects members in both directions, and nobody else.
func TestSpareSecret(t *testing.T) {
	for _, member := range []bool{true, false} {
		secrets := NewSecrets(secretOf(1))
		secrets.SetSpare(secretOf(2))
		secrets.SetMemberCheck(func(peer.ID) bool { return member })
		h := hostWith(t, secrets)
		callee, caller := hostWith(t, NewSecrets(secretOf(2))), hostWith(t, NewSecrets(secretOf(2)))
		_, err := Identify(t.Context(), hostport(t, callee), testkit.Key(t), secrets)
		if member {
			testkit.Must(t, err)
			testkit.Must(t, h.Connect(t.Context(), peer.AddrInfo{ID: callee.ID(), Addrs: callee.Addrs()}))
		} else if !errors.Is(err, ErrSecretDiffers) {
			t.Errorf("a stranger is identified with the spare secret: %v", err)
		}
		if err = caller.Connect(t.Context(), peer.AddrInfo{ID: h.ID(), Addrs: h.Addrs()}); err == nil {
			_, err = caller.NewStream(t.Context(), h.ID(), "/ipfs/id/1.0.0")
		}
		if (err == nil) != member {
			t.Errorf("member %t: it comes with the spare secret: %v", member, err)
		}
	}
}
