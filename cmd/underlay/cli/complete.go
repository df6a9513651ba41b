package cli

import (
	"context"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/client"
)

const (
	completeTimeout = 2 * time.Second
	maxOffers       = 100 // CIDs
)

// completing returns a completion that queries a peer. It ignores errors, because a completion
// cannot show them.
func (g *globals) completing(offers func(ctx context.Context, s *session,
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
		defer s.api.Close()
		return offers(ctx, s, prefix), cobra.ShellCompDirectiveNoFileComp
	}
}

// onlyFirst limits a completion to the first argument.
func onlyFirst(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, prefix string) ([]cobra.Completion,
		cobra.ShellCompDirective) {
		if len(given) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, given, prefix)
	}
}

// offerPeers offers the names of members, within a comma-separated list.
func offerPeers(ctx context.Context, s *session, prefix string) (offers []cobra.Completion) {
	before := prefix[:strings.LastIndexByte(prefix, ',')+1]
	ids, _ := members(ctx, s)
	for _, id := range ids {
		if id.Peername != "" && strings.HasPrefix(before+id.Peername, prefix) {
			offers = append(offers, cobra.CompletionWithDesc(before+id.Peername, id.ID.String()))
		}
	}
	return offers
}

// offerPins offers the CIDs or names of pins.
func offerPins(ctx context.Context, s *session, prefix string) (offers []cobra.Completion) {
	_ = s.api.Allocations(ctx, client.Selection{}, func(pin api.Pin) error {
		switch cid := pin.Cid.String(); {
		case len(offers) == maxOffers:
			return errEnough
		case strings.HasPrefix(cid, prefix):
			offers = append(offers, cobra.CompletionWithDesc(cid, printable(pin.Name)))
		case strings.HasPrefix(pin.Name, prefix):
			offers = append(offers, cobra.CompletionWithDesc(printable(pin.Name), cid))
		}
		return nil
	})
	return offers
}

// offerNames offers the published names.
func offerNames(ctx context.Context, s *session, _ string) (offers []cobra.Completion) {
	all, _ := s.api.Names(ctx)
	for _, n := range all {
		offers = append(offers, n.Label)
	}
	return offers
}

// offerRules offers the deny rules, with their reasons.
func offerRules(ctx context.Context, s *session, _ string) (offers []cobra.Completion) {
	all, _ := s.api.Denied(ctx)
	for _, r := range all {
		offers = append(offers, cobra.CompletionWithDesc(printable(r.Rule), printable(r.Reason)))
	}
	return offers
}

// completeFlag registers the completion function for a flag's values.
func completeFlag(cmd *cobra.Command, name string, complete cobra.CompletionFunc) {
	_ = cmd.RegisterFlagCompletionFunc(name, complete) // fails only for an unknown flag
}

// oneOf returns a completion with fixed choices.
func oneOf(choices ...string) cobra.CompletionFunc {
	return cobra.FixedCompletions(choices, cobra.ShellCompDirectiveNoFileComp)
}
