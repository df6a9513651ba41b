package commands

import (
	"context"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

func idCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:   "id",
		Short: "Show the name, versions and addresses of a peer",
	}, showID)
}

func showID(ctx context.Context, s *cli.Session, _ []string) error {
	id, err := s.API.ID(ctx)
	if err != nil {
		return err
	}
	own := versions(ctx, s)[id.ID.String()]
	if !s.HumanOutput() {
		return s.Result(struct {
			clusterapi.ID
			Underlay string `json:"underlay_version,omitempty"`
		}{id, own}, id.ID.String(), "")
	}
	for _, line := range []struct{ name, value string }{
		{"Peer", id.Peername},
		{"ID", id.ID.String()},
		{"Version", own},
		{"Compatible", "with IPFS Cluster " + id.Version},
		{"API", s.API.URL()},
		{"IPFS node", id.IPFS.ID.String()},
		{"Error", id.Error + id.IPFS.Error},
	} {
		if line.value != "" {
			s.Printf("%-10s %s", line.name, cli.Printable(line.value))
		}
	}
	showAddresses := func(title string, addresses []string) {
		s.Printf("\n%s:", title)
		for _, address := range addresses {
			s.Printf("  %s", address)
		}
	}
	showAddresses("Addresses in the cluster", texts(id.Addresses))
	showAddresses("Addresses of the IPFS node", texts(id.IPFS.Addresses))
	return nil
}

// versions returns the underlay version of each reachable peer, by peer ID. The version in
// [clusterapi.ID] cannot be used, because it is an IPFS Cluster version.
func versions(ctx context.Context, s *cli.Session) map[string]string {
	known := make(map[string]string)
	seen, _ := s.API.Overview(ctx) // on an error the map of versions is empty
	for _, p := range seen.Peers {
		known[p.ID] = p.Version
	}
	return known
}

// texts returns the String of each item.
func texts[T fmt.Stringer](items []T) (all []string) {
	for _, item := range items {
		all = append(all, item.String())
	}
	return all
}
