package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

func gcCommand(g *cli.Globals) *cobra.Command {
	var local bool
	cmd := &cobra.Command{
		Use:   "gc",
		Short: "Collect garbage: remove blocks that no pin protects",
		Long: "Remove the blocks that no pin protects, on one peer after another. --quiet prints their " +
			"CIDs.",
	}
	cmd.Flags().BoolVar(&local, "local", false, "only on the peer that receives the request")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, _ []string) error {
		s.Progress.Show("collecting garbage", 0, 0, "")
		done, err := s.API.CollectGarbage(ctx, local)
		if err != nil {
			return err
		}
		return showCollected(s, done)
	})
}

func showCollected(s *cli.Session, done clusterapi.GlobalRepoGC) error {
	s.BeginTable("PEER", "REMOVED", "ERROR")
	byName := func(a, b string) int {
		return cmp.Or(cmp.Compare(done.PeerMap[a].Peername, done.PeerMap[b].Peername), cmp.Compare(a, b))
	}
	var faults []error
	for _, id := range slices.SortedFunc(maps.Keys(done.PeerMap), byName) {
		one := done.PeerMap[id]
		removed, fault := cli.RemovedBlocks(one)
		if fault != "" {
			faults = append(faults, fmt.Errorf("%s: %s", cmp.Or(one.Peername, id), fault))
		}
		s.Row(one, strings.Join(removed, "\n"), cmp.Or(one.Peername, id),
			strconv.Itoa(len(removed)), fault)
	}
	return errors.Join(faults...)
}
