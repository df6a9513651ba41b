package commands

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/reach"
)

func peersBootstrapCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:   "bootstrap",
		Short: "Print the setting with which others join the IPFS network through this cluster",
		Long: "Print the public addresses of the members' IPFS nodes, as the line for ipfs.Bootstrap " +
			"in the settings of another cluster. With --quiet, print them for \"ipfs bootstrap add\".",
	}, func(ctx context.Context, s *cli.Session, _ []string) error {
		ids, err := members(ctx, s)
		if err != nil {
			return err
		}
		var all []string
		for _, id := range ids {
			var addrs []ma.Multiaddr
			for _, a := range id.IPFS.Addresses {
				addrs = append(addrs, a.Value())
			}
			for _, a := range slices.DeleteFunc(reach.Direct(addrs), reach.HasCertificate) {
				all = append(all, a.String())
			}
		}
		if len(all) == 0 {
			return errors.New("no member has a public address; open the port of their IPFS nodes, and " +
				"name the address in ipfs.Addresses.AppendAnnounce")
		}
		list, err := json.Marshal(all)
		if err != nil {
			return err
		}
		return s.Result(all, strings.Join(all, "\n"), "Bootstrap: "+string(list))
	})
}
