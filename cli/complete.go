package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"
)

// completeTimeout is how long a shell completion waits for the peer.
const completeTimeout = 2 * time.Second

// Completion returns a shell completion that queries a peer. It ignores errors, because a
// completion cannot show them.
func (g *Globals) Completion(complete func(ctx context.Context, s *Session,
	prefix string) []cobra.Completion) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, prefix string) ([]cobra.Completion,
		cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
		defer cancel()
		quiet := *g
		quiet.quiet = true
		s, err := quiet.open(false)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		defer s.API.Close()
		return complete(ctx, s, prefix), cobra.ShellCompDirectiveNoFileComp
	}
}

// FirstArgOnly limits a shell completion to the command's first argument.
func FirstArgOnly(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, prefix string) ([]cobra.Completion,
		cobra.ShellCompDirective) {
		if len(given) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, given, prefix)
	}
}

// CompleteFlag registers the completion function for a flag's values.
func CompleteFlag(cmd *cobra.Command, name string, complete cobra.CompletionFunc) {
	// Registering fails only if the flag is unknown or already has a completion.
	_ = cmd.RegisterFlagCompletionFunc(name, complete)
}

// OneOf returns a shell completion with fixed choices.
func OneOf(choices ...string) cobra.CompletionFunc {
	return cobra.FixedCompletions(choices, cobra.ShellCompDirectiveNoFileComp)
}
