package commands

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

// verifyOptions are the flags of "underlay verify".
type verifyOptions struct{ repair, cold bool }

func verifyCommand(g *cli.Globals) *cobra.Command {
	var o verifyOptions
	cmd := &cobra.Command{
		Use:   "verify [PEER...]",
		Short: "Check the stored blocks for damage",
		Long: "Read and check the blocks of the given peers, by name or ID, or of all peers one after " +
			"another. Peers also do this slowly in the background, and fetch copies of damaged blocks " +
			"from each other. Only --cold reads the cold packs in a bucket.",
	}
	cmd.Flags().BoolVar(&o.repair, "repair", false, "wait until damaged blocks are replaced by copies "+
		"from other peers")
	cmd.Flags().BoolVar(&o.cold, "cold", false, "also download and check all cold packs, for which "+
		"a provider may charge")
	return g.ReadCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		return verifyAll(ctx, s, args, o)
	})
}

// membersNamed returns the members with these names or IDs. Without names it returns all.
func membersNamed(ctx context.Context, s *cli.Session,
	names []string) (found []clusterapi.ID, err error) {
	all, err := members(ctx, s)
	if err != nil || len(names) == 0 {
		return all, err
	}
	for _, name := range names {
		some := filterByName(all, name)
		if len(some) == 0 {
			return nil, cli.Usagef("no member has the name or ID %q", name)
		}
		found = append(found, some...)
	}
	return found, nil
}

func verifyAll(ctx context.Context, s *cli.Session, names []string, o verifyOptions) error {
	peers, err := membersNamed(ctx, s, names)
	if err != nil {
		return err
	}
	s.BeginTable("PEER", "CHECKED", "DAMAGED", "ERROR")
	var faults []error
	for _, p := range peers {
		last, err := verifyOne(ctx, s, p, o)
		fault := ""
		switch {
		case err != nil:
			fault = cli.ShortenDialError(err.Error())
			faults = append(faults, fmt.Errorf("%s: %w", nameOf(p), err))
		case last.Damaged > 0:
			faults = append(faults, fmt.Errorf("%s: blocks are damaged", nameOf(p)))
		}
		damaged := strconv.FormatInt(last.Damaged, 10)
		found := damaged
		if last.Repaired > 0 {
			found = fmt.Sprintf("%d, %d repaired", last.Damaged+last.Repaired, last.Repaired)
		}
		s.Row(struct {
			api.BlockCheck
			Error string `json:"error,omitempty"`
		}{last, fault}, p.ID.String()+" "+damaged, nameOf(p), human.Size(uint64(last.Checked)), found,
			fault)
	}
	return errors.Join(faults...)
}

// verifyOne returns the final report after verifying a peer's blocks.
func verifyOne(ctx context.Context, s *cli.Session, p clusterapi.ID,
	o verifyOptions) (last api.BlockCheck, err error) {
	last.Peer = p.ID.String()
	verify := s.API.Verify
	if o.cold {
		verify = s.API.VerifyCold
	}
	err = verify(ctx, last.Peer, o.repair, func(c api.BlockCheck) error {
		last = c
		s.Progress.Show("checking "+nameOf(p), uint64(c.Checked), uint64(c.Total),
			human.Plural(int(c.Damaged), "damaged block"))
		return nil
	})
	return last, err
}
