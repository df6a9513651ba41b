package commands

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/cmd/underlay/diag"
)

func diagCommand(g *cli.Globals) *cobra.Command {
	var cpu time.Duration
	cmd := &cobra.Command{
		Use:   "diag [FILE]",
		Short: "Save a diagnostic report about one peer",
		Long: "Save a diagnostic report about the peer: version, settings, health of all peers, " +
			"consensus, recent log lines, goroutines, memory, disk and limits. It works without a quorum. " +
			"Secrets are removed; names, addresses and CIDs are not.\n\n" +
			"FILE defaults to underlay-diag-TIME.tar.gz; - is standard output.",
	}
	cli.DurationVar(cmd.Flags(), &cpu, "cpu", "add a CPU profile of this `time`, at most 1m")
	return g.ReadCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		file := "underlay-diag-" + time.Now().UTC().Format("20060102T150405") + ".tar.gz"
		if len(args) > 0 {
			file = args[0]
		}
		if err := cli.CheckReplaceable(file, "report", func(r io.Reader) bool {
			_, err := diag.Check(r)
			return err == nil
		}); err != nil {
			return err
		}
		report, err := s.API.Diagnosis(ctx, cpu)
		if err != nil {
			return err
		}
		done := diagResult{File: file}
		err = s.Download(report, file, func(r io.Reader) (err error) {
			done.Files, err = diag.Check(r)
			return err
		})
		if err != nil || file == "-" {
			return err
		}
		return s.Result(done, file, file)
	})
}

// diagResult is the JSON output of diag.
type diagResult struct {
	File  string `json:"file"`
	Files int    `json:"files"`
}
