package consensus

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/raftguard"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// founder is a peer that has founded the cluster and reaches the others, but none of them gets an
// entry.
type founder struct {
	t         *testing.T
	id        peer.ID
	transport *raft.NetworkTransport
	of        *member
	first     uint64 // its terms count from this one
}

// asFounder ends a peer of the test cluster and puts a founder in its place.
func asFounder(t *testing.T, m *member) founder {
	t.Helper()
	m.stop()
	return founder{t, m.id, raftguard.NewTransport(raftguard.NewStreamLayer(m.opts.Host),
		newRaftLogger(pintest.Logger())), m, uint64(time.Now().UnixMilli()) + raftguard.TermStep}
}

// die ends the founder for good.
func (f founder) die() {
	f.t.Helper()
	f.transport.CloseStreams()
	if err := f.transport.Close(); err != nil {
		f.t.Error(err)
	}
	f.of.kill()
}

func (f founder) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(f.id.String()),
		Addr: []byte(f.id.String())}
}

// requestVote stands for election in a term. It fails the test unless m grants its vote.
func (f founder) requestVote(m *member, term uint64) {
	f.t.Helper()
	to := raft.ServerID(m.id.String())
	req := &raft.RequestVoteRequest{RPCHeader: f.header(), Term: f.first + term,
		LastLogIndex: 1, LastLogTerm: 1}
	var resp raft.RequestVoteResponse
	if err := f.transport.RequestVote(to, raft.ServerAddress(to), req, &resp); err != nil ||
		!resp.Granted {
		f.t.Fatalf("vote of %s: granted %v, %v", m.id, resp.Granted, err)
	}
}

// beat sends m a heartbeat as leader of a term.
func (f founder) beat(m *member, term uint64) {
	f.t.Helper()
	to := raft.ServerID(m.id.String())
	req := &raft.AppendEntriesRequest{RPCHeader: f.header(), Term: f.first + term}
	var resp raft.AppendEntriesResponse
	if err := f.transport.AppendEntries(to, raft.ServerAddress(to), req, &resp); err != nil ||
		!resp.Success {
		f.t.Fatalf("heartbeat to %s: success %v, %v", m.id, resp.Success, err)
	}
}

// The first founder reaches the others and dies before it has replicated anything. The others are a
// majority and must be able to found the cluster too.
func TestFounderDiesBeforeItReplicates(t *testing.T) {
	for name, reach := range map[string]func(founder, *member, *member){
		"it stood for election": func(f founder, a, b *member) {
			f.requestVote(a, 2)
			f.requestVote(b, 2)
		},
		"it stood for election, and the others have been restarted since": func(f founder, a, b *member) {
			for _, m := range []*member{a, b} {
				f.requestVote(m, 2)
				m.stop()
				m.start()
			}
		},
		"it led": func(f founder, a, b *member) {
			f.requestVote(a, 2)
			f.beat(a, 2)
			f.beat(b, 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			tc := openPeers(t, 3, nil)
			f, a, b := asFounder(t, tc.peers[0]), tc.peers[1], tc.peers[2]
			reach(f, a, b)
			f.die()
			for _, m := range []*member{a, b} {
				if m.HasState() {
					t.Errorf("peer %s, which holds nothing, claims to have state", m.id)
				}
				if err := m.Bootstrap(tc.ids()); err != nil && !errors.Is(err, ErrHasState) {
					t.Fatal(err)
				}
			}
			tc.awaitReady()
			mustCommit(t, b, pinset.PinOp(pintest.Plain(1)))
			if s := a.Status(); s.Term <= f.first+2 {
				t.Errorf("the term is %d, and the founder's was %d", s.Term, f.first+2)
			}
			tc.check()
		})
	}
}

// A peer that founds the cluster late keeps its term and its vote.
func TestBootstrapKeepsTermAndVote(t *testing.T) {
	tc := openPeers(t, 3, nil)
	f, m := asFounder(t, tc.peers[0]), tc.peers[1]
	f.requestVote(m, 7)
	term := f.first + 7
	f.die()
	tc.peers[2].stop() // no voter is left to elect the peer
	testkit.Must(t, m.Bootstrap(tc.ids()))
	for range 2 {
		vote, err := m.stores.terms.GetUint64([]byte("LastVoteTerm"))
		if err != nil || vote != term {
			t.Errorf("the last vote was in term %d, %v, want %d", vote, err, term)
		}
		candidate, err := m.stores.terms.Get([]byte("LastVoteCand"))
		if err != nil || string(candidate) != f.id.String() {
			t.Errorf("the last vote was for %s, %v", candidate, err)
		}
		var first raft.Log
		if err := m.stores.log.GetLog(1, &first); err != nil || first.Term != 1 {
			t.Errorf("the first entry is of term %d, %v, want 1", first.Term, err)
		}
		if s := m.Status(); s.Term != term || s.LastIndex != 1 || !m.HasState() {
			t.Errorf("status %+v", s)
		}
		if err := m.Bootstrap(tc.ids()); !errors.Is(err, ErrHasState) {
			t.Errorf("second bootstrap: %v", err)
		}
		m.stop()
		m.start()
	}
}

// A peer founds only clusters of which it is a first member, whatever its term.
func TestBootstrapOfOthers(t *testing.T) {
	tc := openPeers(t, 3, nil)
	f, m := asFounder(t, tc.peers[0]), tc.peers[1]
	f.beat(m, 2)
	if err := m.Bootstrap([]peer.ID{tc.peers[0].id, tc.peers[2].id}); !errors.Is(err,
		raft.ErrNotVoter) || m.HasState() {
		t.Errorf("bootstrap of others: %v", err)
	}
	f.die()
}
