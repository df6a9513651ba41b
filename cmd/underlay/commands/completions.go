package commands

import (
	"context"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
)

// maxCompletions bounds the number of pins that a completion offers.
const maxCompletions = 100

// completePeers returns member names as shell completions for a comma-separated list.
func completePeers(ctx context.Context, s *cli.Session,
	prefix string) (completions []cobra.Completion) {
	before := prefix[:strings.LastIndexByte(prefix, ',')+1]
	ids, _ := members(ctx, s)
	for _, id := range ids {
		if id.Peername != "" && strings.HasPrefix(before+id.Peername, prefix) {
			completions = append(completions, cobra.CompletionWithDesc(before+id.Peername, id.ID.String()))
		}
	}
	return completions
}

// completePins returns the CIDs or names of pins as shell completions.
func completePins(ctx context.Context, s *cli.Session,
	prefix string) (completions []cobra.Completion) {
	_ = s.API.Allocations(ctx, client.Selection{}, func(pin clusterapi.Pin) error {
		switch cid := pin.Cid.String(); {
		case len(completions) == maxCompletions:
			return cli.ErrLimitReached
		case strings.HasPrefix(cid, prefix):
			completions = append(completions, cobra.CompletionWithDesc(cid, cli.Printable(pin.Name)))
		case strings.HasPrefix(pin.Name, prefix):
			completions = append(completions, cobra.CompletionWithDesc(cli.Printable(pin.Name), cid))
		}
		return nil
	})
	return completions
}
