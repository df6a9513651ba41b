// Package mirrorscli has the commands mirror and mirrors, and the lines about mirrors in
// "underlay status".
//
// A problem or a note may quote the source, which is untrusted. All text therefore passes
// [cli.Printable].
package mirrorscli

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

// Feature returns the commands and the status lines for mirrors.
func Feature() cli.Feature {
	return cli.Feature{
		AddCommands: func(root *cobra.Command, g *cli.Globals) {
			cli.AddEveryday(root, cli.GroupMove, mirrorCommand(g))
			cli.AddToGroup(root, cli.GroupMove, cli.CommandGroup(
				&cobra.Command{Use: "mirrors", Short: "List, change and remove mirrors"},
				listCommand(g), setCommand(g), removeCommand(g)))
		},
		Status: status,
	}
}

func mirrorCommand(g *cli.Globals) *cobra.Command {
	var r api.MirrorRequest
	cmd := &cobra.Command{
		Use:   "mirror SOURCE",
		Short: "Keep a copy of an archive, or of a part of it",
		Long: "Keep a copy of an IPNS name, a DNSLink, a CID or the list at a URL, and follow its " +
			"changes. The work continues without this command. Repeating the command refreshes the " +
			"mirror.\n\nBy default a mirror takes up to four fifths of the room, begins at a random " +
			"place, reads its source every 5m, and keeps dropped pieces for 30d.",
		Example: "  underlay mirror archive.example.org --max 200GB\n" +
			"  underlay mirror https://example.org/pins.yaml --max 1TB --part 2/5",
	}
	addChangeFlags(cmd, &r)
	f := cmd.Flags()
	f.StringVar(&r.Name, "name", "", "`name` of the mirror (default: derived from the source)")
	f.StringVar(&r.Piece, "piece", "", "split content above this `size` (default 1GiB)")
	detach := f.Bool("no-wait", false, "return at once; see \"underlay mirrors ls\"")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		r.Source = args[0]
		if r.Source == "ls" {
			return cli.Usagef("ls is not a source; did you mean \"underlay mirrors ls\"?")
		}
		m, err := s.API.StartMirror(ctx, r)
		if err != nil {
			return err
		}
		warnOfRoom(ctx, s, r, m)
		if err := s.Result(m, m.Name, settingsText(m)); err != nil {
			return err
		}
		if *detach {
			printNotes(s, m)
			return nil
		}
		return follow(ctx, s, m)
	})
}

// warnOfRoom warns if a request has set a limit that lets a mirror fill the peers.
func warnOfRoom(ctx context.Context, s *cli.Session, r api.MirrorRequest, m api.Mirror) {
	if r.Max == "" {
		return
	}
	o, _ := s.API.Overview(ctx) // a tenant may not see the room
	if o.Room != nil && m.Max > o.Room.Free+m.Held.Bytes+m.Dropped.Bytes {
		s.Note("only %s are free, so this mirror may fill the peers, and then adds fail",
			human.Size(o.Room.Free))
	}
}

// addChangeFlags adds the flags that apply to both new and existing mirrors.
func addChangeFlags(cmd *cobra.Command, r *api.MirrorRequest) {
	f := cmd.Flags()
	f.StringVar(&r.Max, "max", "", "largest `size` of one copy, such as 200GB")
	f.StringVar(&r.Part, "part", "", "begin with this `part` of the source, such as 2/5, or random")
	f.StringVar(&r.KeepFor, "keep-for", "", "keep a piece for this `time` after the source drops it")
	f.StringVar(&r.Every, "every", "", "`time` between two refreshes")
}

func listCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:   "ls",
		Short: "List the mirrors, and how much of its source each holds",
	}, func(ctx context.Context, s *cli.Session, _ []string) error {
		all, err := s.API.Mirrors(ctx)
		if err != nil {
			return err
		}
		s.BeginTable("NAME", "STATE", "SHARE", "HELD", "DROPPED", "MAX", "PART", "REFRESHED", "SOURCE",
			"PROBLEM", "ROOT")
		for _, m := range all {
			s.Row(m, m.Name, m.Name, m.State, human.MirrorShare(m), human.Size(m.Held.Bytes),
				human.Size(m.Dropped.Bytes), human.Size(m.Max), cmp.Or(m.Part, "-"),
				human.Ago(m.Refreshed, time.Now()), m.Source, m.Problem, cmp.Or(m.Root, "-"))
		}
		s.EndTable()
		for _, m := range all {
			printNotes(s, m)
		}
		return nil
	})
}

func setCommand(g *cli.Globals) *cobra.Command {
	var r api.MirrorRequest
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Change a mirror, and begin a refresh",
		Long: "Change a mirror, and begin a refresh without waiting for it. Settings without a flag " +
			"keep their values. A lower --max releases pieces at once.",
	}
	addChangeFlags(cmd, &r)
	cmd.Flags().StringVar(&r.Source, "source", "", "follow this `source` instead")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		m, err := s.API.ChangeMirror(ctx, args[0], r)
		if err != nil {
			return err
		}
		warnOfRoom(ctx, s, r, m)
		if r.Source == "" { // otherwise the notes may be about the previous source
			printNotes(s, m)
		}
		return s.Result(m, m.Name, settingsText(m))
	})
}

func removeCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "rm NAME...",
		Short: "Remove mirrors, and release their pieces",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		for _, name := range args {
			if _, err := s.API.RemoveMirror(ctx, name); err != nil {
				return cli.PrefixError(name, err)
			}
			removal := cli.Removal{Name: name, Removed: true}
			if err := s.Result(removal, name, "removed "+cli.Printable(name)); err != nil {
				return err
			}
		}
		return nil
	})
}
