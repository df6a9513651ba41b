package setup

import (
	"context"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
)

const byTicket = "the ticket"

// JoinCommand returns "underlay join".
func JoinCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "join [FILE]",
		Short: "Set up this host as a member of a cluster, with a ticket",
		Long: "Set up this host as a member of a cluster. The command reads a ticket from FILE, from " +
			"standard input, or at a prompt. It writes the cluster's settings and secrets, and starts " +
			"the service. It replaces no secret and no setting, so you can repeat it.\n\n" +
			"\"underlay init --peers\" and \"underlay peers invite\" print tickets.",
		Example: "  sudo underlay join\n  sudo underlay join ticket.txt --cluster-tags zone=b",
	}
	file := addConfigFlag(cmd)
	config.BindFlags(cmd.Flags())
	cli.SetMainFlags(cmd, settingsAreFlags, "config", "name", "cluster-announce", "cluster-tags")
	return g.LocalCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		flags, err := readFlags(cmd, s)
		if err != nil {
			return err
		}
		return withHost(ctx, s, *file, withoutSettings(s.Lookup), func(h *host) error {
			text, err := readTicket(ctx, s, append(args, "")[0])
			if err != nil {
				return err
			}
			p := newSetUpPlan(h)
			if err := p.takeTicket(text, flags); err != nil {
				return cli.UsageError{Err: err}
			}
			if err := p.applyAndStart(ctx, s); err != nil {
				return err
			}
			return p.observe(ctx).print(ctx, s, p)
		})
	})
}

// takeTicket plans the settings of the flags and of a ticket. It fails if the ticket is unusable.
func (p *plan) takeTicket(text string, flags config.Config) error {
	t, err := parseTicket(text)
	if err != nil {
		return err
	}
	want, err := t.settings()
	if err != nil {
		return err
	}
	lostSettings := p.conf.Cluster.SecretFile == "" && p.conf.Cluster.Secret == ""
	p.takeFlags(flags)
	p.takeAddresses(want)
	p.takeSettings(want)
	if !p.isSetUp() {
		p.completeFirst()
	}
	p.checkData(t.Files[secretFile().setting], lostSettings)
	for _, f := range carriedFiles() {
		// A host that is set up keeps its own tokens, which the operator may have changed since.
		switch data := t.Files[f.setting]; {
		case data == nil:
		case !p.isSetUp() || f.setting == secretFile().setting:
			p.requireFile(f, data, byTicket)
		case *f.path(&p.now) != "":
			p.suggestFile(f, data)
		}
	}
	p.requireSwarmKey(t.SwarmKey)
	return nil
}

// takeAddresses adds the ticket's hosts to cluster.peers. A host that has other entries too only
// joins, because it would expect other first members than the rest. A corrected list of first
// members replaces the earlier one.
func (p *plan) takeAddresses(ticket config.Config) {
	if p.awaitsFounding() && ticket.Cluster.BootstrapExpect == p.now.Cluster.BootstrapExpect {
		p.correctPeers(ticket)
		return
	}
	want := ticket
	want.Cluster.Peers = union(p.now.Cluster.Peers, ticket.Cluster.Peers...)
	if p.isSetUp() && slices.Equal(want.Cluster.Peers, p.now.Cluster.Peers) {
		return
	}
	if len(want.Cluster.Peers) > len(ticket.Cluster.Peers) {
		want.Cluster.BootstrapExpect = onlyJoins
	}
	p.set("cluster.peers", want)
	if want.Cluster.BootstrapExpect != p.now.Cluster.BootstrapExpect {
		p.require("cluster.bootstrap_expect", want, byTicket)
	}
}

// takeSettings requires the settings that must agree, and suggests the others. A host that is set
// up gets none, because the operator may have removed them since.
func (p *plan) takeSettings(want config.Config) {
	for _, s := range config.Settings() {
		agrees := p.now.Agrees(want, s.Path)
		switch must := mustAgree(s, p.now.Cluster.Edge); {
		case s.Path == "cluster.peers", s.Path == "cluster.bootstrap_expect":
		case p.isSetUp():
			if must && !agrees {
				p.differs(s.Path, byTicket)
			}
		case must && (!agrees || s.Path == "public_network"):
			p.require(s.Path, want, byTicket)
		case !want.IsSet(s.Path):
		case s.Path == "ipfs":
			maps.Copy(want.IPFS, p.now.IPFS) // this host keeps its own sections
			p.set(s.Path, want)
		case s.Path == "api.tls_automatic" && p.now.API.TLSCert != "":
		default:
			p.suggest(want, s.Path)
		}
	}
}
