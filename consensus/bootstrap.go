package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
)

// Bootstrap founds a cluster with exactly these voters, including this peer. This peer must have no
// state. One call on one peer is enough; all of them may call it with the same set, at any time and
// repeatedly. It fails with ErrHasState if this peer already holds cluster state.
func (c *Consensus) Bootstrap(peers []peer.ID) error {
	if len(peers) == 0 {
		return fmt.Errorf("bootstrap cluster: %w: no peers", ErrInvalid)
	}
	if !c.life.gate.Enter() {
		return fmt.Errorf("bootstrap cluster: %w", ErrClosed)
	}
	defer c.life.gate.Leave()
	err := ErrClosed
	c.guard.Exclusively(func() { err = c.storeFirst(firstMembers(peers)) })
	if err != nil {
		return fmt.Errorf("bootstrap cluster: %w", err)
	}
	syncs.Notify(c.electNow)
	return nil
}

// firstMembers returns the configuration of a new cluster. Equal sets give equal bytes on every
// peer.
func firstMembers(peers []peer.ID) raft.Configuration {
	var conf raft.Configuration
	for _, id := range peers {
		conf.Servers = append(conf.Servers, raft.Server{
			Suffrage: raft.Voter,
			ID:       raft.ServerID(id.String()),
			Address:  raft.ServerAddress(id.String()),
		})
	}
	slices.SortFunc(conf.Servers, func(a, b raft.Server) int { return cmp.Compare(a.ID, b.ID) })
	return conf
}

// storeFirst stores the configuration as the first log entry. The caller must run it within
// Guard.Exclusively, so that nothing else reaches raft.
//
// Upstream: raft's BootstrapCluster refuses a peer that has a term (HasExistingState). A vote
// request from another founding member is enough to set one. If that member died before it sent the
// entry, no peer could bootstrap any more.
//
// Storing the entry despite a term is safe. Entry 1 of term 1 is the same on all founding members,
// so a late peer behaves like one that had the entry from the start and was unreachable. Until then
// it can only have voted for members that have the entry, as it would have with the entry itself.
// Term and vote stay as they are.
func (c *Consensus) storeFirst(conf raft.Configuration) error {
	if err := c.raft.BootstrapCluster(conf).Error(); !errors.Is(err, raft.ErrCantBootstrap) {
		return err
	}
	// raft refused to bootstrap, so this peer has a term or a log. raft has handled all calls that the
	// guard has passed to it, so no log entry can arrive after this check.
	if c.HasState() {
		return ErrHasState
	}
	first := &raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration,
		Data: raft.EncodeConfiguration(conf)}
	for {
		term := c.raft.CurrentTerm()
		// No leader has sent this append, so the fields that name a leader stay empty.
		resp, err := c.guard.Append(&raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: term,
			Entries: []*raft.Log{first},
		})
		switch {
		case err != nil:
			return err
		case resp.Success:
			return nil
		case resp.Term == term:
			return errors.New("raft refused the first entry")
		}
	}
}
