package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// ErrNotEmpty reports a cluster with members, pins or values that must not be lost.
var ErrNotEmpty = errors.New("the cluster is in use")

// maxInitial is an upper bound for the number of values that the peers of a new cluster set
// automatically.
const maxInitial = 100

// CheckEmpty returns nil if this peer can leave its cluster without loss: the peer is the only
// member, and the cluster has no pins and only the values that a new cluster sets automatically,
// see package space. Otherwise it returns ErrNotEmpty with the reason. It reads this peer's applied
// state.
func (c *Consensus) CheckEmpty(ctx context.Context) error {
	if err := checkSoleMember(raft.Configuration{Servers: c.RaftConfig.servers()}, c.id); err != nil {
		return err
	}
	return checkEmpty(ctx, c.machine, c.id)
}

// CheckEmptyOffline is CheckEmpty for the consensus in dir of a peer that is not running. It also
// returns ErrNotEmpty if the log has operations that are not applied yet.
func CheckEmptyOffline(dir string, id peer.ID, log *slog.Logger) error {
	s, err := openStopped(dir, log)
	if err != nil {
		return fmt.Errorf("inspect consensus in %s: %w", dir, err)
	}
	conf, err := s.configuration()
	if err == nil {
		err = checkSoleMember(conf, id)
	}
	if err == nil {
		err = checkEmpty(context.Background(), s.machine, id)
	}
	return errors.Join(err, s.close())
}

func checkSoleMember(conf raft.Configuration, id peer.ID) error {
	if len(conf.Servers) != 1 || conf.Servers[0].ID != raft.ServerID(id.String()) {
		return fmt.Errorf("%w: it has other members", ErrNotEmpty)
	}
	return nil
}

func checkEmpty(ctx context.Context, m *pinset.Machine, id peer.ID) error {
	pins, err := m.Len(ctx)
	if err != nil {
		return err
	}
	if pins > 0 {
		return fmt.Errorf("%w: it has %d pins", ErrNotEmpty, pins)
	}
	members, err := m.Members(ctx)
	if err != nil {
		return err
	}
	for _, member := range members {
		if member.ID != id {
			return fmt.Errorf("%w: it has a record of peer %s", ErrNotEmpty, member.ID)
		}
	}
	values, err := m.ValuesBetween(ctx, "", "\xff", maxInitial)
	if err != nil {
		return err
	}
	for _, v := range values {
		if !space.Of(v.Key).Initial {
			return fmt.Errorf("%w: it has a value for %s", ErrNotEmpty, v.Key)
		}
	}
	if len(values) == maxInitial {
		return fmt.Errorf("%w: it has more than %d values", ErrNotEmpty, maxInitial-1)
	}
	return nil
}

// configuration returns the latest raft configuration in the log or the snapshot. It fails with
// ErrNotEmpty if the log has operations that the state is missing.
func (s *stores) configuration() (conf raft.Configuration, err error) {
	first, last, _, err := s.extent()
	if err != nil {
		return conf, err
	}
	list, err := s.snapshots.List()
	if err != nil {
		return conf, err
	}
	if len(list) > 0 {
		conf = list[0].Configuration
	}
	var e raft.Log
	for i := max(first, 1); i <= last; i++ {
		if err := s.log.GetLog(i, &e); err != nil {
			return conf, fmt.Errorf("read entry %d of the log: %w", i, err)
		}
		switch {
		case e.Type == raft.LogConfiguration:
			conf = raft.DecodeConfiguration(e.Data)
		case e.Type == raft.LogCommand && i > s.machine.Applied():
			return conf, fmt.Errorf("%w: entry %d of its log is not applied", ErrNotEmpty, i)
		}
	}
	return conf, nil
}
