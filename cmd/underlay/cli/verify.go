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

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

func verifyCommand(g *globals) *cobra.Command {
	var repair bool
	cmd := &cobra.Command{
		Use:   "verify [PEER...]",
		Short: "Check all stored blocks for damage",
		Long: "Read and check all blocks of the given peers, by name or ID, or of all peers one after " +
			"another. Peers also do this slowly in the background, and fetch copies of damaged blocks " +
			"from each other.",
	}
	cmd.Flags().BoolVar(&repair, "repair", false, "wait until damaged blocks are replaced by copies "+
		"from other peers")
	return g.reading(cmd, func(ctx context.Context, s *session, args []string) error {
		return verifyAll(ctx, s, args, repair)
	})
}

// membersNamed returns the members with these names or IDs. Without names it returns all.
func membersNamed(ctx context.Context, s *session, names []string) (found []api.ID, err error) {
	all, err := members(ctx, s)
	if err != nil || len(names) == 0 {
		return all, err
	}
	for _, name := range names {
		some := named(all, name)
		if len(some) == 0 {
			return nil, usagef("no member has the name or ID %q", name)
		}
		found = append(found, some...)
	}
	return found, nil
}

func verifyAll(ctx context.Context, s *session, names []string, repair bool) error {
	peers, err := membersNamed(ctx, s, names)
	if err != nil {
		return err
	}
	s.columns("PEER", "CHECKED", "DAMAGED", "ERROR")
	var faults []error
	for _, p := range peers {
		last, err := verifyOne(ctx, s, p, repair)
		fault := ""
		switch {
		case err != nil:
			fault = brief(err.Error())
			faults = append(faults, fmt.Errorf("%s: %w", nameOf(p), err))
		case last.Damaged > 0:
			faults = append(faults, fmt.Errorf("%s: blocks are damaged", nameOf(p)))
		}
		damaged := strconv.FormatInt(last.Damaged, 10)
		found := damaged
		if last.Repaired > 0 {
			found = fmt.Sprintf("%d, %d repaired", last.Damaged+last.Repaired, last.Repaired)
		}
		s.row(struct {
			wire.BlockCheck
			Error string `json:"error,omitempty"`
		}{last, fault}, p.ID.String()+" "+damaged, nameOf(p), human.Size(uint64(last.Checked)), found,
			fault)
	}
	return errors.Join(faults...)
}

// verifyOne returns the final report after verifying a peer's blocks.
func verifyOne(ctx context.Context, s *session, p api.ID,
	repair bool) (last wire.BlockCheck, err error) {
	last.Peer = p.ID.String()
	err = s.api.Verify(ctx, last.Peer, repair, func(c wire.BlockCheck) error {
		last = c
		s.bar.show("checking "+nameOf(p), uint64(c.Checked), uint64(c.Total),
			human.Plural(int(c.Damaged), "damaged block"))
		return nil
	})
	return last, err
}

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
