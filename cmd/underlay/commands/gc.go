package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

func gcCommand(g *cli.Globals) *cobra.Command {
	var local, erase bool
	cmd := &cobra.Command{
		Use:   "gc",
		Short: "Collect garbage: remove blocks that no pin protects",
		Long: "Remove the blocks that no pin protects, on one peer after another. --quiet prints their " +
			"CIDs.\n\nTheir bytes may stay in the peers' files. --erase rewrites those files, which can " +
			"take as long as copying them. It says how long cold objects and backups may keep the bytes.",
	}
	cmd.Flags().BoolVar(&erase, "erase", false, "leave no bytes of removed blocks in the local packs")
	cmd.Flags().BoolVar(&local, "local", false, "only on the peer that receives the request")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, _ []string) error {
		s.Progress.Show("collecting garbage", 0, 0, "")
		if erase {
			return runErase(ctx, s, local)
		}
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

// runErase shows the result of each peer, and the places that may still have the bytes.
func runErase(ctx context.Context, s *cli.Session, local bool) error {
	done, err := s.API.Erase(ctx, local)
	if cli.IsStatus(err, http.StatusNotFound) {
		return errors.New(`this peer's release cannot erase; upgrade all peers, and run "underlay ` +
			`upgrade finish"`)
	}
	if err != nil {
		return err
	}
	s.BeginTable("PEER", "REMOVED", "REWRITTEN PACKS", "ERROR")
	var faults []error
	var coldUntil time.Time
	for _, one := range done.Peers {
		name, fault := cmp.Or(one.Name, one.Peer), cli.ShortenDialError(one.Error)
		if fault != "" {
			faults = append(faults, fmt.Errorf("%s: %s", name, fault))
		}
		if one.ColdUntil.After(coldUntil) {
			coldUntil = one.ColdUntil
		}
		s.Row(one, strings.Join(one.Removed, "\n"), name, strconv.Itoa(len(one.Removed)),
			strconv.Itoa(one.Rewritten), fault)
	}
	s.EndTable()
	if !coldUntil.IsZero() {
		s.Warn("cold objects may keep the bytes until about %s, for the snapshots of disks. An object "+
			"that is mostly in use keeps them until eight days after half of it is removed, and a bucket's "+
			"old versions until they expire", coldUntil.Format(time.DateOnly))
	}
	expiry := ""
	if !done.BackupsUntil.IsZero() {
		expiry = ", about " + done.BackupsUntil.Format(time.DateOnly) +
			" if you run it now and its snapshot is complete"
	}
	s.Warn(`backups may keep the bytes until their snapshots from before "underlay backup --purge" `+
		"have expired%s. The last complete snapshot never expires. Exports and snapshots of disks "+
		"keep the bytes until you delete those", expiry)
	return errors.Join(faults...)
}
