package consensus

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
)

// ErrNoState reports a directory without any cluster state.
var ErrNoState = errors.New("there is no consensus state to recover")

// Recover makes peer id the only member of its cluster. The consensus in dir must be closed. It is
// for a cluster that has lost its majority for good: this peer's log becomes authoritative,
// including entries that were never committed. The other members must not start again with their
// old data, because two of them could form a majority of the old cluster.
//
// A crash during Recover leaves the old membership or the new one.
func Recover(dir string, id peer.ID, log *slog.Logger) error {
	s, err := openStopped(dir, log)
	if err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	_, last, snapshot, err := s.extent()
	if err == nil && max(last, snapshot) == 0 {
		err = ErrNoState
	}
	if err != nil {
		return fmt.Errorf("recover %s: %w", dir, errors.Join(err, s.close()))
	}
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(id.String())
	conf.Logger = newRaftLogger(log)
	address := raft.ServerAddress(id.String())
	// RecoverCluster needs a transport only to encode the peer's address.
	_, transport := raft.NewInmemTransport(address)
	members := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: conf.LocalID,
		Address: address}}}
	err = raft.RecoverCluster(conf, releasingFSM{s.machine}, s.log, s.log, s.snapshots,
		transport, members)
	if err = errors.Join(err, transport.Close(), s.close()); err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	return nil
}

// releasingFSM wraps a state machine so that each snapshot is released after it is written.
// Upstream: raft's RecoverCluster never calls Release.
type releasingFSM struct{ raft.FSM }

// Snapshot implements raft.FSM.
func (r releasingFSM) Snapshot() (raft.FSMSnapshot, error) {
	s, err := r.FSM.Snapshot()
	if err != nil {
		return nil, err
	}
	return releasingSnapshot{s}, nil
}

type releasingSnapshot struct{ raft.FSMSnapshot }

// Persist implements raft.FSMSnapshot.
func (s releasingSnapshot) Persist(sink raft.SnapshotSink) error {
	defer s.Release()
	return s.FSMSnapshot.Persist(sink)
}
