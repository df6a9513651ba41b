package commands

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

func checkCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:   "check CID|NAME",
		Short: "Test whether an outside node can find and fetch content",
		Long: "Look for content in the public IPFS network with a new node on the peer's machine, and " +
			"show the step at which that fails. A path may follow the CID or the name.",
		ValidArgsFunction: g.Completion(completePins),
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		root, _, _ := strings.Cut(args[0], "/")
		// The peer resolves a published name itself. Anything else may be a pin's name, which is
		// replaced by its CID here.
		if _, err := s.API.Name(ctx, root); err != nil && root != "" {
			first := []string{root}
			if err := s.ReplaceNames(ctx, first); err != nil {
				return err
			}
			args[0] = first[0] + strings.TrimPrefix(args[0], root)
		}
		s.Progress.Show("searching", 0, 0, args[0])
		result, err := s.API.Check(ctx, args[0])
		if err != nil {
			return err
		}
		var lines []string
		for _, step := range result.Steps {
			outcome := "FAILED "
			if step.OK {
				outcome = "ok     "
			}
			lines = append(lines, outcome+cli.JoinWords(step.Step, step.Node)+": "+cli.Printable(step.Text))
		}
		if result.Found {
			lines = append(lines, "Strangers can fetch it from this cluster.")
		}
		if err := s.Result(result, "", strings.Join(lines, "\n")); err != nil {
			return err
		}
		if !result.Found {
			return errors.New("strangers cannot fetch it from this cluster")
		}
		return nil
	})
}
