package commands

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

// copiesResult is the output of the copies command.
type copiesResult struct {
	api.CopyRange
	// Default is true for a bucket or a name that uses the cluster's default number of copies.
	Default bool `json:"default,omitempty"`
}

func copiesCommand(g *cli.Globals) *cobra.Command {
	var bucket, name string
	var changes bool
	cmd := &cobra.Command{
		Use:   "copies [N|MIN-MAX|all|default]",
		Short: "Show or change the number of copies",
		Long: "Show or change the number of peers that hold each pin, object and published name, " +
			"unless it has its own. --bucket and --name give one its own number, and \"default\" takes " +
			"that away. Existing content follows in the background, and a copy is removed only when " +
			"enough others are confirmed. A single remaining copy is read first. " +
			"\"underlay status\" has the progress.",
		Example: "  underlay copies\n  underlay copies 2\n  underlay copies 3 --bucket photos\n" +
			"  underlay copies default --name my-site",
		PreRun: func(_ *cobra.Command, args []string) { changes = len(args) > 0 },
	}
	flags := cmd.Flags()
	flags.StringVar(&bucket, "bucket", "", "only for the bucket with this `name`, and its website")
	flags.StringVar(&name, "name", "", "only for all versions of this published `name`")
	return g.WithSession(cmd, &changes,
		func(ctx context.Context, s *cli.Session, args []string) error {
			wanted, err := parseCopiesArgument(args)
			switch {
			case err != nil:
				return err
			case flags.Changed("bucket") && flags.Changed("name"):
				return cli.Usagef("--bucket and --name exclude each other")
			case bucket != "":
				return bucketCopies(ctx, s, cli.BucketName(bucket), wanted)
			case name != "":
				return nameCopies(ctx, s, name, wanted)
			// Refuse an empty --bucket or --name, which would otherwise change the cluster's default.
			case flags.Changed("bucket") || flags.Changed("name"):
				return cli.Usagef("the name after --bucket or --name is empty")
			case slices.Contains(args, cli.DefaultCopies):
				return cli.Usagef("%q needs --bucket or --name", cli.DefaultCopies)
			}
			return clusterCopies(ctx, s, wanted)
		})
}

// clusterCopies shows or changes the cluster's default number of copies. It warns if the content is
// unlikely to fit with the new number.
func clusterCopies(ctx context.Context, s *cli.Session, wanted *api.CopyRange) error {
	var before *api.Room
	if wanted != nil {
		before = roomOf(ctx, s)
	}
	r, err := changeReplication(ctx, s, api.ReplicationChange{Copies: wanted})
	if err != nil {
		return err
	}
	if before != nil {
		content := before.Size - min(before.Size, before.Free)
		if after := roomOf(ctx, s); after != nil && after.Size < content {
			s.Note("about %s are stored, but only %s fit with these copies; add room, or go back",
				human.Size(content), human.Size(after.Size))
		}
	}
	return showCopies(ctx, s, &r.Copies, wanted)
}

// roomOf returns the room of the cluster, or nil if it is not known.
func roomOf(ctx context.Context, s *cli.Session) *api.Room {
	o, err := s.API.Overview(ctx)
	if err != nil {
		return nil
	}
	return o.Room
}

// parseCopiesArgument parses an optional number of copies. It returns nil without an argument, and
// the zero range if the argument asks for the cluster's default.
func parseCopiesArgument(args []string) (*api.CopyRange, error) {
	if len(args) == 0 {
		return nil, nil
	}
	if args[0] == cli.DefaultCopies {
		return &api.CopyRange{}, nil
	}
	low, high, err := human.ParseCopies(args[0])
	if err != nil {
		return nil, cli.Usagef("%w", err)
	}
	return &api.CopyRange{Min: low, Max: high}, nil
}

func bucketCopies(ctx context.Context, s *cli.Session, name string, wanted *api.CopyRange) error {
	var b api.Bucket
	var err error
	if wanted == nil {
		b, err = s.API.Bucket(ctx, name)
	} else {
		b, err = s.API.SetBucketCopies(ctx, name, *wanted)
	}
	if err != nil {
		return err
	}
	return showCopies(ctx, s, b.Copies, wanted)
}

func nameCopies(ctx context.Context, s *cli.Session, name string, wanted *api.CopyRange) error {
	var n api.Name
	var err error
	if wanted == nil {
		n, err = s.API.Name(ctx, name)
	} else {
		n, err = s.API.ChangeName(ctx, name, api.NameRequest{Copies: wanted})
	}
	if err != nil {
		return cli.PrefixError(name, err)
	}
	return showCopies(ctx, s, n.Copies, wanted)
}

// showCopies prints a number of copies, or the cluster's default if the number is nil. wanted is
// the number that the user has just requested, if any.
func showCopies(ctx context.Context, s *cli.Session, copies, wanted *api.CopyRange) error {
	if copies == nil {
		r, err := s.API.Replication(ctx)
		if err != nil {
			return err
		}
		warnOfAdds(ctx, s, r.Copies)
		text := cli.FormatCopies(&r.Copies)
		return s.Result(copiesResult{r.Copies, true}, text, "Copies  "+text+", the cluster's default")
	}
	if wanted != nil && wanted.Min == 1 {
		s.Note("with one copy, content is lost with the disk that holds it")
	}
	warnOfAdds(ctx, s, *copies)
	text := cli.FormatCopies(copies)
	return s.Result(copiesResult{CopyRange: *copies}, text, "Copies  "+text)
}

// warnOfAdds warns if adds with this number of copies fail when any peer is down. A caller who may
// not read the overview gets no warning.
func warnOfAdds(ctx context.Context, s *cli.Session, copies api.CopyRange) {
	if copies.Min < 2 {
		return
	}
	o, err := s.API.Overview(ctx)
	if risk := human.AddsAtRisk(o, copies.Min); err == nil && risk != "" {
		s.Note("%s; add a peer, or choose \"all\" or a range with a lower minimum", risk)
	}
}
