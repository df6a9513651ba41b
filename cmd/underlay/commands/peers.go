package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/cmd/underlay/setup"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/reach"
)

func peersCommand(g *cli.Globals) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "peers",
		Short: "List, invite, drain and remove members of the cluster",
	}, g.ReadCommand(&cobra.Command{
		Use:   "ls",
		Short: "List the members",
	}, listPeers), setup.InviteCommand(g), peersAddCommand(g), peersDrainCommand(g),
		peersRemoveCommand(g), peersLeadCommand(g), peersBootstrapCommand(g))
}

func listPeers(ctx context.Context, s *cli.Session, _ []string) error {
	ids, err := members(ctx, s)
	if err != nil {
		return err
	}
	var leader string
	var seen api.Overview
	s.BeginTable("NAME", "ROLE", "STATE", "VERSION", "ID", "ADDRESS", "ZONE", "FILL")
	if s.HumanOutput() {
		consensus, _ := s.API.Consensus(ctx) // on an error the table shows no leader
		leader = consensus.Leader
		seen, _ = s.API.Overview(ctx) // on an error the table omits versions, zones and disk usage
	}
	for _, id := range ids {
		p, _ := seen.Peer(id.ID.String())
		role := cmp.Or(nonVotingRole(p), "member")
		state := "up"
		address := "-"
		if id.ID.String() == leader {
			role = "leader"
		}
		if id.Error != "" {
			state = downState(p.ReachedBy, p.Sick)
		}
		if len(id.Addresses) > 0 {
			address = id.Addresses[0].String()
		}
		s.Row(id, id.ID.String(), nameOf(id), role, state,
			cmp.Or(p.Version, "-"), id.ID.String(), address, cmp.Or(p.Tags["zone"], "-"), fillOf(p))
	}
	for _, p := range seen.Peers {
		if p.Draining {
			s.Printf("\n%s", describeDrain(seen, p))
		}
	}
	for _, id := range ids {
		if id.Error != "" && s.HumanOutput() {
			p, _ := seen.Peer(id.ID.String())
			s.Printf("\n%s is %s: %s", cli.Printable(cmp.Or(id.Peername, id.ID.String())),
				downState(p.ReachedBy, nil),
				cli.Printable(cmp.Or(human.Sickness(p.Sick), cli.ShortenDialError(id.Error))))
		}
	}
	return nil
}

// members returns the members, sorted by name.
func members(ctx context.Context, s *cli.Session) ([]clusterapi.ID, error) {
	var ids []clusterapi.ID
	err := s.API.Peers(ctx, func(id clusterapi.ID) error {
		ids = append(ids, id)
		return nil
	})
	slices.SortFunc(ids, func(a, b clusterapi.ID) int {
		return cmp.Or(cmp.Compare(a.Peername, b.Peername), cmp.Compare(a.ID, b.ID))
	})
	return ids, err
}

func nameOf(id clusterapi.ID) string { return cmp.Or(id.Peername, "?") }

// filterByName returns the members with a name or ID.
func filterByName(all []clusterapi.ID, name string) []clusterapi.ID {
	return slices.DeleteFunc(slices.Clone(all),
		func(id clusterapi.ID) bool { return id.Peername != name && id.ID.String() != name })
}

// findPeer returns the ID of the member with this name or ID.
func findPeer(ctx context.Context, s *cli.Session, name string) (string, error) {
	if id, err := peer.Decode(name); err == nil {
		return id.String(), nil
	}
	ids, err := members(ctx, s)
	if err != nil {
		return "", err
	}
	switch found := filterByName(ids, name); len(found) {
	case 0:
		return "", fmt.Errorf("peer %q: %w: no member has this name or ID", name, cli.ErrNotFound)
	case 1:
		return found[0].ID.String(), nil
	}
	return "", cli.Usagef("several peers have the name %q; use an ID instead", name)
}

func peersAddCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "add ID",
		Short: "Readmit a removed peer",
		Long: "Readmit a removed peer. A new host needs \"underlay peers invite\" instead, or just " +
			"the cluster's secret and the address of a member.",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		if _, err := peer.Decode(args[0]); err != nil {
			return cli.Usagef("%q is not a peer ID", args[0])
		}
		added, err := readmit(ctx, s, args[0])
		if err != nil {
			return err
		}
		return s.Result(added, "", args[0]+" may join")
	})
}

// readmit makes a peer a member. The API reports an error if the peer is not running, although it
// has become a member.
func readmit(ctx context.Context, s *cli.Session, id string) (clusterapi.ID, error) {
	added, fault := s.API.AddPeer(ctx, id)
	if fault == nil {
		return added, nil
	}
	// If listing the members fails, the error from adding the peer is returned.
	ids, _ := members(ctx, s)
	if found := filterByName(ids, id); len(found) > 0 {
		return found[0], nil
	}
	return added, fault
}

func peersRemoveCommand(g *cli.Globals) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "rm NAME|ID",
		Short: "Remove a member from the cluster",
		Long: "Remove a member from the cluster. A running member is drained first, so that no pin " +
			"lacks a copy at any time. It then fails its health checks for its drain_delay. After " +
			"its removal it serves nothing, and waits until you stop it or " +
			"\"underlay peers add\" readmits it. A member that is down is removed at once, unless it " +
			"may have the last copy of a pin. Its pins get new holders afterwards.",
		ValidArgsFunction: cli.FirstArgOnly(g.Completion(completePeers)),
	}
	cmd.Flags().BoolVar(&force, "force", false, "remove it at once, even if content is lost with it")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		id, err := findPeer(ctx, s, args[0])
		if err != nil {
			return err
		}
		// Read the API peer's own ID before the removal, because it may be the peer that is removed.
		self, _ := s.API.ID(ctx)
		if force {
			err = s.API.ForceRemovePeer(ctx, id)
		} else {
			err = removeDrained(ctx, s, id)
		}
		if err != nil {
			return err
		}
		left := slices.DeleteFunc(self.ClusterPeers, func(p peer.ID) bool { return p.String() == id })
		if n := len(left); n == 1 || n == 2 {
			s.Note("the cluster has %s left, so any failure stops all changes; add a peer",
				human.Plural(n, "member"))
		}
		return s.Result(cli.Removal{ID: id, Removed: true}, "", "removed "+id)
	})
}

// leaderChoice is the output of "underlay peers lead".
type leaderChoice struct {
	Chosen string `json:"chosen"` // the leader's ID; empty after --auto
}

func peersLeadCommand(g *cli.Globals) *cobra.Command {
	var auto bool
	cmd := &cobra.Command{
		Use:   "lead [NAME|ID]",
		Short: "Make a voter the leader",
		Long: "Make a voter the leader. It stays the leader until the next election, as after its " +
			"restart. Without this command, the lead moves by itself to a voter that reaches more " +
			"members, or is much closer to a majority. It also leaves a peer whose cold place fails.",
		ValidArgsFunction: cli.FirstArgOnly(g.Completion(completePeers)),
	}
	cmd.Flags().BoolVar(&auto, "auto", false, "let the lead move by itself again")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		if auto == (len(args) > 0) {
			return cli.Usagef("name a voter, or give --auto")
		}
		if auto {
			if err := s.API.ReleaseLeader(ctx); err != nil {
				return err
			}
			return s.Result(leaderChoice{}, "", "the lead may move by itself")
		}
		id, err := findPeer(ctx, s, args[0])
		if err != nil {
			return err
		}
		if err := s.API.ChooseLeader(ctx, id); err != nil {
			return err
		}
		return s.Result(leaderChoice{id}, "", args[0]+" leads until the next election")
	})
}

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
