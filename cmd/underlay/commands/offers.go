package commands

import (
	"context"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
)

// maxOffers bounds the number of pins that a completion offers.
const maxOffers = 100

// offerPeers returns member names as shell completions for a comma-separated list.
func offerPeers(ctx context.Context, s *cli.Session, prefix string) (offers []cobra.Completion) {
	before := prefix[:strings.LastIndexByte(prefix, ',')+1]
	ids, _ := members(ctx, s)
	for _, id := range ids {
		if id.Peername != "" && strings.HasPrefix(before+id.Peername, prefix) {
			offers = append(offers, cobra.CompletionWithDesc(before+id.Peername, id.ID.String()))
		}
	}
	return offers
}

// offerPins returns the CIDs or names of pins as shell completions.
func offerPins(ctx context.Context, s *cli.Session, prefix string) (offers []cobra.Completion) {
	_ = s.API.Allocations(ctx, client.Selection{}, func(pin clusterapi.Pin) error {
		switch cid := pin.Cid.String(); {
		case len(offers) == maxOffers:
			return cli.ErrEnough
		case strings.HasPrefix(cid, prefix):
			offers = append(offers, cobra.CompletionWithDesc(cid, cli.Printable(pin.Name)))
		case strings.HasPrefix(pin.Name, prefix):
			offers = append(offers, cobra.CompletionWithDesc(cli.Printable(pin.Name), cid))
		}
		return nil
	})
	return offers
}
