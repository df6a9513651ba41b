package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"
)

func gcCommand(g *globals) *cobra.Command {
	var local bool
	cmd := &cobra.Command{
		Use:   "gc",
		Short: "Collect garbage: remove blocks that no pin protects",
		Long: "Remove the blocks that no pin protects, on one peer after another. --quiet prints their " +
			"CIDs.",
	}
	cmd.Flags().BoolVar(&local, "local", false, "only on the peer that receives the request")
	return g.command(cmd, func(ctx context.Context, s *session, _ []string) error {
		s.bar.show("collecting garbage", 0, 0, "")
		done, err := s.api.CollectGarbage(ctx, local)
		if err != nil {
			return err
		}
		return showCollected(s, done)
	})
}

func showCollected(s *session, done api.GlobalRepoGC) error {
	s.columns("PEER", "REMOVED", "ERROR")
	byName := func(a, b string) int {
		return cmp.Or(cmp.Compare(done.PeerMap[a].Peername, done.PeerMap[b].Peername), cmp.Compare(a, b))
	}
	var faults []error
	for _, id := range slices.SortedFunc(maps.Keys(done.PeerMap), byName) {
		one := done.PeerMap[id]
		removed, fault := removedBlocks(one)
		if fault != "" {
			faults = append(faults, fmt.Errorf("%s: %s", cmp.Or(one.Peername, id), fault))
		}
		s.row(one, strings.Join(removed, "\n"), cmp.Or(one.Peername, id),
			strconv.Itoa(len(removed)), fault)
	}
	return errors.Join(faults...)
}

// removedBlocks returns the CIDs of the blocks that a peer has removed, and the first error.
func removedBlocks(one api.RepoGC) (cids []string, fault string) {
	fault = brief(one.Error)
	for _, key := range one.Keys {
		if key.Error == "" {
			cids = append(cids, key.Key.String())
		} else {
			fault = cmp.Or(fault, key.Error)
		}
	}
	return cids, fault
}
