package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"sync/atomic"

	"github.com/ipfs/boxo/tar"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
)

func catCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:               "cat NAME|CID|PATH...",
		Short:             "Print files",
		Example:           "  underlay cat bafybei... > picture.jpg",
		ValidArgsFunction: g.Completion(completePins),
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		for _, name := range args {
			path, err := s.ContentPath(ctx, name)
			if err != nil {
				return err
			}
			if err := s.API.Cat(ctx, path, s.Output()); err != nil {
				return cli.PrefixError(name, err)
			}
		}
		return nil
	})
}

func getCommand(g *cli.Globals) *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:        "get NAME|CID|PATH",
		SuggestFor: []string{"download", "fetch", "save"},
		Short:      "Save a file or directory",
		Long: "Save a file or a whole directory in the current directory, or as --output. Existing " +
			"files are never overwritten.",
		Example: "  underlay get bafybei...\n" +
			"  underlay get --output=site bafybei.../public",
		ValidArgsFunction: g.Completion(completePins),
	}
	cmd.Flags().StringVarP(&output, "output", "o", "", "`file` or directory to create (default: its "+
		"name or CID)")
	return g.ReadCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		name, err := s.ContentPath(ctx, args[0])
		if err != nil {
			return err
		}
		if output == "" {
			output = path.Base(strings.TrimRight(args[0], "/"))
		}
		if _, err := os.Lstat(output); !errors.Is(err, fs.ErrNotExist) {
			return cli.Usagef("%s already exists; choose another name with --output", output)
		}
		var saved atomic.Uint64
		err = s.API.Archive(ctx, name, func(archive io.Reader) error {
			out := &tar.Extractor{Path: output, Progress: func(n int64) int64 {
				done := saved.Add(uint64(n))
				s.Progress.Show("saving", done, 0, human.Size(done))
				return n
			}}
			return out.Extract(archive)
		})
		if err != nil {
			return cli.PrefixError(args[0], fmt.Errorf("save as %s: %w", output, err))
		}
		return s.Result(savedFile{output, saved.Load()}, "",
			fmt.Sprintf("saved %s, %s", output, human.Size(saved.Load())))
	})
}

// savedFile is the JSON output of get.
type savedFile struct {
	File string `json:"file"`
	Size uint64 `json:"size"`
}

func lsCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:        "ls [NAME|CID|PATH...]",
		SuggestFor: []string{"list", "dir"},
		Short:      "List directories or pins",
		Long: "List the contents of directories. Without arguments, list the pins, as \"underlay pin " +
			"ls\" does.",
		Example:           "  underlay ls\n  underlay ls bafybei.../photos",
		ValidArgsFunction: g.Completion(completePins),
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		if len(args) == 0 {
			return s.API.Allocations(ctx, client.Selection{}, pinRows(s, 0))
		}
		for i, name := range args {
			path, err := s.ContentPath(ctx, name)
			if err != nil {
				return err
			}
			entries, err := s.API.List(ctx, path)
			if err != nil {
				return cli.PrefixError(name, err)
			}
			if len(args) > 1 && s.HumanOutput() {
				s.Printf("%s%s:", strings.Repeat("\n", min(i, 1)), cli.Printable(name))
			}
			listEntries(s, entries)
		}
		return nil
	})
}

func listEntries(s *cli.Session, entries []client.Entry) {
	s.BeginTable("NAME", "SIZE", "CID")
	for _, e := range entries {
		name := e.Name
		size := human.Size(e.Size)
		if e.Dir {
			name += "/"
			size = "-"
		}
		s.Row(e, e.CID, name, size, e.CID)
	}
}
