package cli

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

	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
)

func catCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:               "cat NAME|CID|PATH...",
		Short:             "Print files",
		Example:           "  underlay cat bafybei... > picture.jpg",
		ValidArgsFunction: g.completing(offerPins),
	}, func(ctx context.Context, s *session, args []string) error {
		for _, name := range args {
			path, err := s.contentPath(ctx, name)
			if err != nil {
				return err
			}
			if err := s.api.Cat(ctx, path, s.out); err != nil {
				return about(name, err)
			}
		}
		return nil
	})
}

func getCommand(g *globals) *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:        "get NAME|CID|PATH",
		SuggestFor: []string{"download", "fetch", "save"},
		Short:      "Save a file or directory",
		Long: "Save a file or a whole directory in the current directory, or as --output. Existing " +
			"files are never overwritten.",
		Example: "  underlay get bafybei...\n" +
			"  underlay get --output=site bafybei.../public",
		ValidArgsFunction: g.completing(offerPins),
	}
	cmd.Flags().StringVarP(&output, "output", "o", "", "`file` or directory to create (default: its "+
		"name or CID)")
	return g.reading(cmd, func(ctx context.Context, s *session, args []string) error {
		name, err := s.contentPath(ctx, args[0])
		if err != nil {
			return err
		}
		if output == "" {
			output = path.Base(strings.TrimRight(args[0], "/"))
		}
		if _, err := os.Lstat(output); !errors.Is(err, fs.ErrNotExist) {
			return usagef("%s already exists; choose another name with --output", output)
		}
		var saved atomic.Uint64
		err = s.api.Archive(ctx, name, func(archive io.Reader) error {
			out := &tar.Extractor{Path: output, Progress: func(n int64) int64 {
				done := saved.Add(uint64(n))
				s.bar.show("saving", done, 0, human.Size(done))
				return n
			}}
			return out.Extract(archive)
		})
		if err != nil {
			return about(args[0], fmt.Errorf("save as %s: %w", output, err))
		}
		return s.result(savedFile{output, saved.Load()}, "",
			fmt.Sprintf("saved %s, %s", output, human.Size(saved.Load())))
	})
}

// savedFile is the JSON output of get.
type savedFile struct {
	File string `json:"file"`
	Size uint64 `json:"size"`
}

func lsCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:        "ls [NAME|CID|PATH...]",
		SuggestFor: []string{"list", "dir"},
		Short:      "List directories or pins",
		Long: "List the contents of directories. Without arguments, list the pins, as \"underlay pin " +
			"ls\" does.",
		Example:           "  underlay ls\n  underlay ls bafybei.../photos",
		ValidArgsFunction: g.completing(offerPins),
	}, func(ctx context.Context, s *session, args []string) error {
		if len(args) == 0 {
			return s.api.Allocations(ctx, client.Selection{}, pinRows(s, 0))
		}
		for i, name := range args {
			path, err := s.contentPath(ctx, name)
			if err != nil {
				return err
			}
			entries, err := s.api.List(ctx, path)
			if err != nil {
				return about(name, err)
			}
			if len(args) > 1 && s.forPeople() {
				s.printf("%s%s:", strings.Repeat("\n", min(i, 1)), printable(name))
			}
			s.entries(entries)
		}
		return nil
	})
}

func (s *session) entries(entries []client.Entry) {
	s.columns("NAME", "SIZE", "CID")
	for _, e := range entries {
		name := e.Name
		size := human.Size(e.Size)
		if e.Dir {
			name += "/"
			size = "-"
		}
		s.row(e, e.CID, name, size, e.CID)
	}
}
