package peer

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/test/testkit"
)

func startPeers(t *testing.T, options []Options) (peers []*runningPeer) {
	t.Helper()
	for _, o := range options {
		peers = append(peers, startPeer(t, o))
	}
	return peers
}

// All peers restart at new addresses before discovery lists those, as pods do. They must not wait
// for the long interval at which a healthy cluster repeats its discovery.
func TestAllPeersMove(t *testing.T) {
	t.Parallel()
	options, list := trio(t)
	peers := startPeers(t, options)
	oneCluster(t, peers...)
	moved := freePorts(t, len(peers))
	for i, p := range peers {
		p.stop()
		options[i].Listen = moved[i]
	}
	lookups := list.lookupCount()
	peers = startPeers(t, options)
	eventually(t, "the peers have the old addresses", func() bool {
		return list.lookupCount() >= lookups+len(peers)
	})
	list.set(moved, nil)
	began := time.Now()
	testkit.Eventually(t, 25*time.Second, "there is a leader", func() bool {
		return peers[0].Consensus().Leader != ""
	})
	t.Logf("a leader after %s", time.Since(began).Round(time.Millisecond))
	oneCluster(t, peers...)
}

// A removed peer waits in each state of its disk, and returns when an operator adds it again.
func TestRemovedPeerWaits(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		stopped bool // during its removal
		spoil   func(t *testing.T, dir string)
	}{
		"running": {},
		"stopped": {stopped: true},
		"on a copied disk": {true, func(t *testing.T, dir string) {
			testkit.Must(t, os.WriteFile(filepath.Join(dir, "cluster", "copied"), nil, 0o600))
		}},
		"with a damaged log": {true, damageLog},
	} {
		t.Run(name, func(t *testing.T) {
			operator := authz.AsOperator(t.Context())
			options, _ := trio(t)
			peers := startPeers(t, options)
			oneCluster(t, peers...)
			member, leaving, id := peers[0], peers[2], peers[2].ID()
			if row.stopped {
				leaving.stop()
			}
			if row.spoil != nil {
				row.spoil(t, options[2].Dir)
			}
			eventually(t, "the peer is removed", func() bool {
				return member.members.RemoveMember(operator, id) == nil
			})
			// Open does not return while a damaged peer waits.
			options[2].State = peerstate.New(peerstate.Starting)
			started := make(chan *runningPeer, 1)
			if row.stopped {
				go func() { started <- startPeer(t, options[2]) }()
			} else {
				started <- leaving
			}
			leaving = nil
			eventually(t, "the peer waits", func() bool {
				if len(started) > 0 {
					leaving = <-started
				}
				if leaving == nil {
					return errors.Is(options[2].State.Now().Reason, members.ErrRemoved)
				}
				return errors.Is(leaving.Ready(), members.ErrRemoved)
			})
			if leaving != nil {
				eventually(t, "its node accepts no connections", func() bool {
					return len(leaving.node.PeerHost.Network().ListenAddresses()) == 0
				})
			}
			err := errors.Join(member.members.Book.ClearRemoval(operator, id),
				member.consensus.AddPeer(operator, id))
			testkit.Must(t, err)
			if leaving == nil {
				leaving = <-started
			}
			if row.spoil == nil {
				leaving.expectEnd(members.ErrReadmitted)
				leaving = startPeer(t, options[2])
			}
			oneCluster(t, member, peers[1], awaitReplaced(t, leaving))
		})
	}
}
