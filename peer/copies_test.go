package peer

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/test/testkit"
)

// staging is a running cluster, and older copies of its disks that cannot reach it by themselves.
type staging struct {
	originals []*runningPeer
	refusals  [3]refusalLog // of the originals
	copies    []Options
}

// refusalLog is a log that notices the refusal of a copy.
type refusalLog struct{ seen atomic.Bool }

// Write implements io.Writer.
func (l *refusalLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("refused a second peer")) {
		l.seen.Store(true)
	}
	return len(line), nil
}

func newStaging(t *testing.T) *staging {
	s := new(staging)
	dir, addrs := t.TempDir(), freePorts(t, 9)
	in := func(name string, i int, addrs []string) Options {
		return testOptions(filepath.Join(dir, fmt.Sprint(name, i)), addrs[i], addrs...)
	}
	start := func(addrs []string) (peers []*runningPeer) {
		for i := range addrs {
			o := in("original", i, addrs)
			o.Logger = slog.New(slog.NewTextHandler(&s.refusals[i], nil))
			peers = append(peers, startPeer(t, o))
		}
		for i, p := range peers {
			awaitAlive(t, p, slices.Delete(slices.Clone(peers), i, i+1)...)
		}
		return peers
	}
	for i, p := range start(addrs[:3]) {
		p.stop()
		s.copies = append(s.copies, in("copy", i, addrs[3:6]))
		testkit.Must(t, os.CopyFS(s.copies[i].Dir, os.DirFS(p.opts.Dir)))
	}
	s.originals = start(addrs[6:])
	return s
}

// endServe ends the peer's hellos. Its consensus and its replies go on until stop.
func (r *runningPeer) endServe() {
	r.cancel()
	r.served <- <-r.served // stop reads the result
}

// elect starts some copies, and lets them elect a leader. Afterwards they send no hellos, so their
// consensus is the first to speak on a new connection.
func (s *staging) elect(t *testing.T, which []int) (copies []*runningPeer) {
	eventually(t, "a starting peer chooses a newer term", func() bool {
		return uint64(time.Now().UnixMilli()) > s.originals[0].Consensus().Term
	})
	for _, i := range which {
		copies = append(copies, startPeer(t, s.copies[i]))
	}
	for _, c := range copies {
		c.awaitReady()
	}
	for _, c := range copies {
		c.endServe()
	}
	return copies
}

// Copies of the disks elect a leader with a newer term and another log, and then reach an original.
func TestCopiesDoNotDisturbTheirCluster(t *testing.T) {
	t.Parallel()
	s := newStaging(t)
	leader := -1
	eventually(t, "there is a leader", func() bool {
		leader = slices.IndexFunc(s.originals, func(p *runningPeer) bool { return p.consensus.Leads() })
		return leader >= 0
	})
	for _, row := range []struct {
		name            string
		reached, copies int
	}{
		{"two reach a follower", (leader + 1) % 3, 2},
		{"two reach the leader", leader, 2},
		{"three, and one ends", (leader + 2) % 3, 3},
	} {
		if !t.Run(row.name, func(t *testing.T) {
			// Copies look for an original only while its own copy is missing.
			copies := s.elect(t, []int{(row.reached + 1) % 3, (row.reached + 2) % 3,
				row.reached}[:row.copies])
			for _, third := range copies[2:] {
				third.stop()
			}
			s.meet(t, copies[:2], row.reached)
		}) {
			return
		}
	}
}

// meet connects copies to an original. No original may take their term or their entries.
func (s *staging) meet(t *testing.T, copies []*runningPeer, reached int) {
	commit := func(p *runningPeer, who string) {
		root, _ := tree(t, t.Name()+who)
		eventually(t, who+" commit a pin", func() bool {
			_, err := p.consensus.Commit(authz.AsOperator(t.Context()), consensus.CommitOptions{},
				pinset.PinOp(clusterapi.PinCid(clusterapi.NewCid(root.Cid()))))
			return err == nil
		})
	}
	commit(copies[0], "the copies")
	theirs := copies[0].Consensus().Term
	disturbed := func() bool {
		return slices.ContainsFunc(s.originals, func(p *runningPeer) bool {
			return p.Consensus().Term >= theirs
		})
	}
	original := s.originals[reached]
	for _, c := range copies {
		at := peer.AddrInfo{ID: original.ID(), Addrs: original.host.Addrs()}
		c.host.Network().(*swarm.Swarm).Backoff().Clear(at.ID)
		testkit.Must(t, c.host.Connect(t.Context(), at))
	}
	eventually(t, "the copies speak", func() bool {
		return disturbed() || s.refusals[reached].seen.Load()
	})
	if !disturbed() {
		commit(original, "the originals")
	}
	if disturbed() {
		t.Error("an original has taken the term of the copies")
	}
}

// resetHelloStreams makes the peer open a new stream for its next hello to another one.
func (r *runningPeer) resetHelloStreams(to peer.ID) {
	for _, conn := range r.host.Network().ConnsToPeer(to) {
		for _, s := range conn.GetStreams() {
			if s.Protocol() == "/underlay/peer/2" && time.Since(s.Stat().Opened) > time.Second {
				_ = s.Reset()
			}
		}
	}
}

// A copy refuses an original that started after that original's own copy. The refusal is void.
func TestCopyStopsNoOriginal(t *testing.T) {
	t.Parallel()
	dir, addrs := t.TempDir(), freePorts(t, 2)
	member := startPeer(t, testOptions(filepath.Join(dir, "member"), addrs[0], addrs...))
	original := startPeer(t, testOptions(filepath.Join(dir, "original"), addrs[1], addrs...))
	awaitAlive(t, original, member)
	h, err := link.OpenDialOnlyHost(libp2p.Identity(original.identity.PrivateKey),
		original.secrets.Network)
	testkit.Must(t, err)
	defer h.Close()
	var hellos atomic.Int32
	serveHellos(t, h, func(hello members.Hello) (members.Hello, error) {
		hellos.Add(1)
		hello.Process, hello.Clone = "copy", &members.CloneNotice{At: "192.0.2.1", First: true}
		return hello, nil
	})
	// The original sends no more hellos, so the member does. libp2p chooses the busiest connection.
	original.endServe()
	h.Peerstore().AddAddrs(member.ID(), member.host.Addrs(), time.Hour)
	eventually(t, "the member sends the copy two hellos, or ends", func() bool {
		conn, err := h.Network().DialPeer(t.Context(), member.ID())
		for err == nil && len(conn.GetStreams()) < 32 {
			_, err = conn.NewStream(t.Context())
		}
		member.resetHelloStreams(original.ID())
		return hellos.Load() > 1 || len(member.served) > 0
	})
	member.stop() // reports a refusal that has ended it
}
