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

// completePeers completes one name of a member.
func (g *globals) completePeers(cmd *cobra.Command, given []string,
	begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(given) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return g.completeEachPeer(cmd, given, begun)
}

// completeEachPeer completes names of members in a list with commas.
func (g *globals) completeEachPeer(cmd *cobra.Command, _ []string,
	begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
	prefix, last := "", begun
	if i := strings.LastIndexByte(begun, ','); i >= 0 {
		prefix, last = begun[:i+1], begun[i+1:]
	}
	var names []cobra.Completion
	g.offer(cmd, func(ctx context.Context, s *session) error {
		return s.api.Peers(ctx, func(id api.ID) error {
			if id.Peername != "" && strings.HasPrefix(id.Peername, last) {
				names = append(names, cobra.CompletionWithDesc(prefix+id.Peername, id.ID.String()))
			}
			return nil
		})
	})
	return names, cobra.ShellCompDirectiveNoFileComp
}

// completePins completes the CIDs or names of pins.
func (g *globals) completePins(cmd *cobra.Command, _ []string,
	begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var cids []cobra.Completion
	g.offer(cmd, func(ctx context.Context, s *session) error {
		return s.api.Allocations(ctx, client.Selection{}, func(pin api.Pin) error {
			if len(cids) == completeMost {
				return errEnough
			}
			if text := pin.Cid.String(); strings.HasPrefix(text, begun) {
				cids = append(cids, cobra.CompletionWithDesc(text, printable(pin.Name)))
			} else if strings.HasPrefix(pin.Name, begun) {
				cids = append(cids, cobra.CompletionWithDesc(printable(pin.Name), text))
			}
			return nil
		})
	})
	return cids, cobra.ShellCompDirectiveNoFileComp
}

// offer calls ask with a session. It ignores errors, because a completion cannot show them.
func (g *globals) offer(cmd *cobra.Command, ask func(context.Context, *session) error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
	defer cancel()
	quiet := *g
	quiet.quiet = true
	s, err := quiet.open(false)
	if err != nil {
		return
	}
	defer s.close()
	_ = ask(ctx, s)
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
