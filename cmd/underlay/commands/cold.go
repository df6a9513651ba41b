package commands

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

func coldCommand(g *cli.Globals) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "cold",
		Short: "List and delete the stores of cold packs",
		Long: "List and delete the stores in the place that storage.cold names. Each disk has a store " +
			"of its own there, which stays when its peer is removed.",
	}, g.ReadCommand(&cobra.Command{
		Use:   "ls",
		Short: "List the stores, with their peers and sizes",
	}, listColdStores), coldRemoveCommand(g))
}

func listColdStores(ctx context.Context, s *cli.Session, _ []string) error {
	s.Progress.Show("listing the cold packs", 0, 0, "")
	all, err := s.API.ColdStores(ctx)
	if err != nil {
		return err
	}
	if len(all.Stores)+len(all.Errors) == 0 {
		s.Note("there is no store; a peer with the setting storage.cold makes one")
	}
	s.BeginTable("STORE", "PEER", "STATE", "PACKS", "SIZE", "ACTIVE", "PLACE")
	for _, store := range all.Stores {
		s.Row(store, store.ID, store.ID, cmp.Or(store.Peer, "-"),
			strings.ReplaceAll(store.State, "_", " "), strconv.Itoa(store.Packs),
			human.Size(store.Bytes), human.Ago(store.Active, time.Now()), store.Place)
	}
	if len(all.Errors) > 0 {
		return errors.New(cli.Printable("the list may be incomplete: " + strings.Join(all.Errors, "; ")))
	}
	return nil
}

func coldRemoveCommand(g *cli.Globals) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "rm STORE",
		Short: "Delete a store that no member uses",
		Long: "Delete all objects of a store that no member uses, such as that of a removed peer. All " +
			"members must answer, and every pin must have a copy. The store must have been idle for " +
			"three hours, even with --force. The peer's disk and its snapshots are useless afterwards.",
	}
	cmd.Flags().BoolVar(&force, "force", false, "delete it even if it was used in the last eight days")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		s.Progress.Show("deleting the store", 0, 0, "")
		if err := s.API.RemoveColdStore(ctx, args[0], force); err != nil {
			return err
		}
		return s.Result(cli.Removal{ID: args[0], Removed: true}, "", "removed "+args[0])
	})
}

// spaceCells returns a responding peer's cell DISK. With cold it adds COLD and TO UPLOAD.
func (p peerOverview) spaceCells(cold bool) []string {
	of := func(used, most uint64) string { return human.Size(used) + " of " + human.Size(most) }
	switch all := of(*p.RepoSize, *p.StorageMax); {
	case !cold:
		return []string{all}
	case p.Cold == nil:
		return []string{all, "-", "-"}
	}
	c := p.Cold
	return []string{of(c.DiskUsed, c.DiskMax), of(c.Bytes-min(c.Bytes, c.Retired), c.Max),
		human.Size(c.Waiting)}
}
