package files

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
)

// otherVoters returns the other voters, and how many of them make a majority with this peer.
func otherVoters(self peer.ID, voters []peer.ID) (others []peer.ID, need int) {
	others = slices.DeleteFunc(slices.Clone(voters), func(id peer.ID) bool { return id == self })
	if len(voters) == 0 {
		return nil, 0 // outside a cluster
	}
	own := len(voters) - len(others)
	return others, len(voters)/2 + 1 - own
}

// absenceQuorum returns how many members must be missing a block to prove that no change has stored
// it. This peer is one of them. Edges prove nothing, and hold a change only while they vote.
func (s *fileSystem) absenceQuorum(ctx context.Context) int {
	holders, err := s.opts.Stores(ctx)
	if err != nil {
		holders, _ = s.opts.Consensus.RaftConfig.Peers(ctx) // none outside a cluster
	}
	voters := s.opts.Consensus.RaftConfig.Voters()
	holders = slices.Compact(slices.Sorted(slices.Values(slices.Concat(holders, voters))))
	quorum := overlapQuorum(len(holders), len(voters))
	if s.opts.Edge {
		quorum++
	}
	return quorum
}

// overlapQuorum returns the size of any set of members that includes a holder of each change. Votes
// move, so the holders may be any members, as many as make a majority of the voters.
func overlapQuorum(members, voters int) int {
	holders := voters/2 + 1
	return max(holders, members-holders+1)
}
