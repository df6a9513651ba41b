package link

import (
	"runtime"
	"strconv"
	"testing"
	"weak"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"

	"github.com/underlay/underlay/test/testkit"
)

// recordingAdmission admits every connection, and records the argument known of each check.
func recordingAdmission(t *testing.T) (a *Admission, checks *[]bool) {
	a, checks = NewAdmission(newHost(t)), new([]bool)
	a.SetCheck(func(_ network.Conn, known bool) bool {
		*checks = append(*checks, known)
		return true
	})
	return a, checks
}

// admitted connects to a host, and returns the connection after its admission.
func admitted(t *testing.T, a *Admission, other host.Host) network.Conn {
	t.Helper()
	testkit.Must(t, a.Connect(t.Context(), peer.AddrInfo{ID: other.ID(), Addrs: other.Addrs()}))
	conn := a.Network().ConnsToPeer(other.ID())[0]
	if !a.admits(conn) {
		t.Fatal("the connection is refused")
	}
	return conn
}

func TestAdmissionKeepsNoClosedConnection(t *testing.T) {
	a, _ := recordingAdmission(t)
	replaced := newHost(t)
	conn := weak.Make(admitted(t, a, replaced).(*swarm.Conn))
	testkit.Must(t, replaced.Close())
	testkit.Eventually(t, waitTimeout, "the release of the closed connection", func() bool {
		runtime.GC()
		return conn.Value() == nil
	})
	runtime.KeepAlive(a)
}

func TestAdmissionChecksEachConnectionOnce(t *testing.T) {
	a, checks := recordingAdmission(t)
	other := newHost(t)
	for range 3 {
		conn := admitted(t, a, other)
		a.admits(conn)
		testkit.Must(t, conn.Close())
	}
	if got := *checks; len(got) != 3 || got[0] || !got[1] || !got[2] {
		t.Errorf("the checks got known = %v, want false, true, true", got)
	}
	if n := len(a.admitted[other.ID()]); n != 1 {
		t.Errorf("%d connections are remembered, want 1", n)
	}
}

// goneConn is a connection to a peer that has left.
type goneConn struct {
	network.Conn
	peer peer.ID
}

func (c goneConn) RemotePeer() peer.ID { return c.peer }
func (c goneConn) ID() string          { return string(c.peer) }

func TestAdmissionForgetsPeersThatHaveLeft(t *testing.T) {
	a, checks := recordingAdmission(t)
	open := admitted(t, a, newHost(t))
	for i := range 2 * maxKnownPeers {
		a.admits(goneConn{peer: peer.ID(strconv.Itoa(i))})
	}
	if n := len(a.admitted); n > maxKnownPeers {
		t.Errorf("%d peers are remembered, want at most %d", n, maxKnownPeers)
	}
	if before := len(*checks); !a.admits(open) || len(*checks) != before {
		t.Error("an open connection was checked again")
	}
}
