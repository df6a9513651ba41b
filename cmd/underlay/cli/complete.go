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
	completeMost    = 100 // CIDs
)

// completing returns a completion by the offers of a peer. It ignores errors, because a completion
// cannot show them.
func (g *globals) completing(offers func(ctx context.Context, s *session,
	begun string) []cobra.Completion) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, begun string) ([]cobra.Completion,
		cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
		defer cancel()
		quiet := *g
		quiet.quiet = true
		s, err := quiet.open(false)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		defer s.close()
		return offers(ctx, s, begun), cobra.ShellCompDirectiveNoFileComp
	}
}

// onlyFirst limits a completion to the first argument.
func onlyFirst(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, begun string) ([]cobra.Completion,
		cobra.ShellCompDirective) {
		if len(given) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, given, begun)
	}
}

// offerPeers offers the names of members, in a list with commas.
func offerPeers(ctx context.Context, s *session, begun string) (offers []cobra.Completion) {
	before := begun[:strings.LastIndexByte(begun, ',')+1]
	ids, _ := members(ctx, s)
	for _, id := range ids {
		if id.Peername != "" && strings.HasPrefix(before+id.Peername, begun) {
			offers = append(offers, cobra.CompletionWithDesc(before+id.Peername, id.ID.String()))
		}
	}
	return offers
}

// offerPins offers the CIDs or names of pins.
func offerPins(ctx context.Context, s *session, begun string) (offers []cobra.Completion) {
	_ = s.api.Allocations(ctx, client.Selection{}, func(pin api.Pin) error {
		switch cid := pin.Cid.String(); {
		case len(offers) == completeMost:
			return errEnough
		case strings.HasPrefix(cid, begun):
			offers = append(offers, cobra.CompletionWithDesc(cid, printable(pin.Name)))
		case strings.HasPrefix(pin.Name, begun):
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

// offerRules offers the rules of deny, with their reasons.
func offerRules(ctx context.Context, s *session, _ string) (offers []cobra.Completion) {
	all, _ := s.api.Denied(ctx)
	for _, r := range all {
		offers = append(offers, cobra.CompletionWithDesc(printable(r.Rule), printable(r.Reason)))
	}
	return offers
}

// completeStatuses completes the values of --status.
func completeStatuses(_ *cobra.Command, _ []string,
	_ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var names []cobra.Completion
	for _, status := range api.TrackerStatusAll() {
		names = append(names, status.String())
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
