package members

import (
	"log/slog"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/test/testkit"
)

// A busy machine or a long link makes a process slow. The later process must be refused at its
// first hello all the same, and the earlier one never.
func TestSlowClonesAreToldApart(t *testing.T) {
	const slow = 1500 * time.Millisecond
	for name, row := range map[string]struct{ original, clone time.Duration }{
		"both quick":    {0, 0},
		"slow original": {slow, 0},
		"slow clone":    {0, slow},
		"both slow":     {slow, slow},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			member, key := newWatcher(t), testkit.Key(t)
			original := startProcess(t, key, "original", time.Minute, row.original)
			clone := startProcess(t, key, "clone", 0, row.clone)
			if original.sendHello(t, member) != nil {
				t.Fatal("the original is refused")
			}
			clone.connect(t, member)
			if clone := member.earlierClone(clone.ID(), clone.name); clone == nil || !clone.First {
				t.Error("the clone is not refused")
			}
		})
	}
}

// The connection to a machine that has lost power stays open. The next process must get in.
func TestRestartIsNoClone(t *testing.T) {
	member, key := newWatcher(t), testkit.Key(t)
	dead := startProcess(t, key, "dead", time.Minute, time.Hour)
	dead.sendHello(t, member)
	next := startProcess(t, key, "next", 0, 0)
	testkit.Await(t, "the dead connection is closed", func() bool {
		if next.sendHello(t, member) != nil {
			t.Fatal("the restarted peer is refused")
		}
		return len(member.o.Host.Network().ConnsToPeer(next.ID())) == 1
	})
}

// newWatcher returns a member that can only tell processes apart.
func newWatcher(t *testing.T) *cloneGuard {
	return &cloneGuard{contacts: new(Contacts),
		o: &Options{Host: newHost(t), Logger: slog.New(slog.DiscardHandler), Secrets: testSecrets()}}
}

// process is a peer's process that replies to each call after a delay.
type process struct {
	host.Host
	name  string
	delay time.Duration
	ended <-chan struct{}
}

func startProcess(t *testing.T, key crypto.PrivKey, name string, age, delay time.Duration) process {
	p := process{hostWithKey(t, key), name, delay, t.Context().Done()}
	info := ProcessInfo{Process: name, Started: time.Now().Add(-age)}
	listen(t, newService(p, handlers{process: info.report}))
	return p
}

// SetStreamHandler implements host.Host.
func (p process) SetStreamHandler(id protocol.ID, handle network.StreamHandler) {
	p.Host.SetStreamHandler(id, func(s network.Stream) {
		select {
		case <-time.After(p.delay):
			handle(s)
		case <-p.ended:
		}
	})
}

// connect connects to the member, unless it is connected.
func (p process) connect(t *testing.T, member *cloneGuard) {
	t.Helper()
	h := member.o.Host
	testkit.Await(t, "the member sees the connection", func() bool {
		_ = p.Connect(t.Context(), peer.AddrInfo{ID: h.ID(), Addrs: h.Addrs()}) // checked below
		for _, here := range p.Network().ConnsToPeer(h.ID()) {
			for _, there := range h.Network().ConnsToPeer(p.ID()) {
				if here.LocalMultiaddr().Equal(there.RemoteMultiaddr()) {
					return true
				}
			}
		}
		return false
	})
}

// sendHello connects to the member if necessary, and returns the result of its clone check.
func (p process) sendHello(t *testing.T, member *cloneGuard) *CloneNotice {
	t.Helper()
	p.connect(t, member)
	clone := member.earlierClone(p.ID(), p.name)
	if clone == nil {
		member.contacts.storeHello(p.ID(), Hello{Process: p.name})
	}
	return clone
}
