package setup

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/weburl"
	"github.com/underlay/underlay/peer/datadir"
)

// The default certificate authority.
const (
	letsEncrypt      = "https://acme-v02.api.letsencrypt.org/directory"
	letsEncryptTerms = "https://letsencrypt.org/repository/"
)

const settingsAreFlags = "Every other setting is a flag too, and is written to the file; " +
	"\"underlay config --help\" lists them."

// initOptions are the flags of init.
type initOptions struct {
	domain      string
	peers       []string
	acceptTerms bool
	settings    config.Config
}

// InitCommand returns "underlay init".
func InitCommand(g *cli.Globals) *cobra.Command {
	var o initOptions
	cmd := &cobra.Command{
		Use:        "init",
		SuggestFor: []string{"setup", "install"},
		Short:      "Set up this host as the first of a new cluster",
		Long: "Set up this host as the first of a new cluster. The command writes the settings, the " +
			"cluster's secret and an admin token, and starts the service. It asks about the public " +
			"network and the certificate authority's terms, unless flags answer that. It replaces no " +
			"secret and no setting, so you can repeat it.\n\nWith --peers it prints a ticket for " +
			"\"underlay join\" on the other hosts. Until the cluster has formed, you can repeat both " +
			"commands with a corrected list. " + ticketWarning + "\n\n" + returnsByJoin,
		Example: "  sudo underlay init\n  sudo underlay init --domain ipfs.example.org\n" +
			"  sudo underlay init --peers 10.0.0.1,10.0.0.2,10.0.0.3 --public-network=false",
	}
	file := addConfigFlag(cmd)
	config.BindFlags(cmd.Flags())
	cmd.Flags().StringVar(&o.domain, "domain", "", "serve the gateway and the APIs over HTTPS at this "+
		"`name`; it must lead to ports 80 and 443 of this host")
	cmd.Flags().StringSliceVar(&o.peers, "peers", nil, "all `hosts` of the new cluster, including "+
		"this one")
	cmd.Flags().BoolVar(&o.acceptTerms, "accept-terms", false, "accept the terms of Let's Encrypt, "+
		"for --domain")
	public := cmd.Flags().Lookup("public-network")
	public.Usage, public.DefValue = "join the public IPFS network; with =false, stay out of it", ""
	cli.SetMainFlags(cmd, settingsAreFlags, "domain", "peers", "public-network", "accept-terms",
		"gateway-acme-email", "config")
	return g.LocalCommand(cmd, func(ctx context.Context, s *cli.Session, _ []string) (err error) {
		if err := o.read(cmd, s); err != nil {
			return err
		}
		return withHost(ctx, s, *file, withoutSettings(s.Lookup), func(h *host) error {
			return initHost(ctx, s, h, o)
		})
	})
}

// read checks the flags, and reads the settings among them.
func (o *initOptions) read(cmd *cobra.Command, s *cli.Session) (err error) {
	isHost := false
	o.domain, isHost = parse.Host(o.domain)
	switch {
	case cmd.Flags().Changed("domain") && !isHost:
		return cli.Usagef("--domain must be a host name such as ipfs.example.org")
	case cmd.Flags().Changed("peers") && len(o.peers) == 0:
		return cli.Usagef("--peers is empty; is a variable of the shell not set?")
	case o.acceptTerms && o.domain == "":
		return cli.Usagef("--accept-terms needs --domain")
	}
	o.settings, err = readFlags(cmd, s)
	return err
}

// readFlags returns the settings of the command line. They include the shell's variables, which the
// peer would not see later.
func readFlags(cmd *cobra.Command, s *cli.Session) (config.Config, error) {
	c, err := config.ReadFlags(cmd.Flags(), s.Lookup)
	if err != nil {
		return c, cli.Usagef("invalid settings:\n%w", err)
	}
	return c, nil
}

func initHost(ctx context.Context, s *cli.Session, h *host, o initOptions) error {
	p := newSetUpPlan(h)
	p.takeFlags(o.settings)
	p.takePeers(ctx, o.peers)
	if o.domain != "" {
		p.takeDomain(o.domain)
	}
	if !h.isSetUp() {
		p.checkOwnEntry(ctx)
		p.takeDefaults()
		p.completeFirst()
	}
	secret := p.takeSecrets(ctx)
	if err := p.refusal(); err != nil {
		return err
	}
	if err := p.ask(ctx, newAsker(s), o); err != nil {
		return err
	}
	if err := p.applyAndStart(ctx, s); err != nil {
		return err
	}
	r := p.observe(ctx)
	r.founded = true
	if len(p.now.Cluster.Peers) > 0 && (len(o.peers) > 0 || !r.Ready) {
		t, left, err := newTicket(p.now, secret)
		if err != nil {
			return err
		}
		r.Ticket = t.encode()
		defer warnOfLeft(s, left)
	}
	return r.print(ctx, s, p)
}

// takePeers requires the hosts of --peers. They replace the list of a cluster that has not formed.
// A member may list more by now.
func (p *plan) takePeers(ctx context.Context, hosts []string) {
	want := p.now
	want.Cluster.Peers = nil
	for _, host := range hosts {
		entry := withPort(strings.TrimSpace(host), portOf(p.now.Cluster.Listen))
		want.Cluster.Peers = append(want.Cluster.Peers, entry)
	}
	switch have := p.now.Cluster.Peers; {
	case len(hosts) > 0 && p.awaitsFounding() && p.decided["cluster.peers"] == "":
		if p.correctPeers(want) {
			p.checkOwnEntry(ctx)
		}
	case slices.Equal(union(have, want.Cluster.Peers...), have):
	case p.isSetUp():
		p.conflict("--peers: this host is set up already; add each further host with \"%s\". %s",
			p.command("peers invite HOST"), p.startOver())
	default:
		p.require("cluster.peers", want, "--peers")
	}
}

// awaitsFounding reports whether this host is set up to found a cluster that has not formed yet.
func (p *plan) awaitsFounding() bool {
	return p.isSetUp() && p.now.Cluster.BootstrapExpect != onlyJoins &&
		datadir.AwaitsCluster(p.now.DataDir)
}

// correctPeers replaces cluster.peers by that of want, and reports whether its hosts differ.
func (p *plan) correctPeers(want config.Config) bool {
	if slices.Equal(slices.Sorted(slices.Values(p.now.Cluster.Peers)),
		slices.Sorted(slices.Values(want.Cluster.Peers))) {
		return false
	}
	p.set("cluster.peers", want)
	return true
}

// checkOwnEntry refuses a list of first members without this host. The others would found a cluster
// of their own, and a single one would do so again after the loss of its disk.
func (p *plan) checkOwnEntry(ctx context.Context) {
	c := p.now.Cluster
	if len(c.Peers) > 0 && c.BootstrapExpect == 0 && ownEntry(ctx, c) == "" {
		p.conflict("--peers must list all hosts of the new cluster, but none of %s is this one. Behind "+
			"a NAT, also name its entry in --cluster-announce", strings.Join(c.Peers, ", "))
	}
}

// takeDomain turns HTTPS on. The certificate authority is a question of its own.
func (p *plan) takeDomain(domain string) {
	want := p.now
	want.Gateway.PublicURL = weburl.URL("https://" + domain)
	if p.isSetUp() && p.now.Agrees(want, "gateway.public_url") && p.now.Gateway.TLSListen != "" {
		return
	}
	want.Gateway.Listen, want.Gateway.TLSListen = "0.0.0.0:80", "0.0.0.0:443"
	want.API.TLSAutomatic = true
	p.suggest(want, "gateway.listen", "gateway.tls_listen")
	p.require("gateway.public_url", want, "--domain")
	if p.now.API.TLSCert == "" {
		p.suggest(want, "api.tls_automatic")
	}
}

// takeDefaults opens the APIs to private networks and to TLS, and limits the gateway. takeSecrets
// gives the APIs a credential.
func (p *plan) takeDefaults() {
	want := packageValues()
	want.Gateway.WithoutKey = gatewayconf.Pins
	want.API.Listen, want.S3.Listen = "0.0.0.0:9095", "0.0.0.0:9098"
	want.API.PublicHTTP = false
	p.suggest(want, "gateway.without_key", "api.listen", "s3.listen", "api.public_http")
}

// takeSecrets generates the secrets that are missing, and returns the cluster's secret in use.
func (p *plan) takeSecrets(ctx context.Context) []byte {
	if !p.isSetUp() || p.now.API.AdminTokenFile != "" {
		p.suggestFile(adminTokenFile(), newSecret())
	}
	path := p.now.API.AdminTokenFile
	if p.isSetUp() && p.creates(path) && len(p.now.Cluster.Peers) > 0 {
		p.conflict("%s is missing, and a new token would differ from that of the other members; copy "+
			"theirs, or run \"underlay join\" with a ticket of one", path)
	}
	known, _ := knownSecrets(p.now.DataDir) // checkData reports the error
	if len(known) > 0 {
		p.checkData(p.suggestFile(secretFile(), known[0]), false)
		return known[0]
	}
	fresh := newSecret()
	secret := p.suggestFile(secretFile(), fresh)
	p.checkData(secret, false)
	if !slices.Equal(secret, fresh) || len(p.conflicts) > 0 || len(p.now.Cluster.Peers) == 0 {
		return secret
	}
	// With a new secret this host could not be in the cluster of the others.
	if p.isSetUp() {
		p.conflict("this host has lost the secret of its cluster. %s", returnsByJoin)
	} else if open, _ := otherHosts(ctx, p.now.Cluster); len(open) > 0 {
		p.conflict("a peer runs at %s already, and init is only for the first host of a new cluster. %s",
			strings.Join(open, ", "), returnsByJoin)
	}
	return secret
}

// ask asks the questions that neither flags nor settings have answered.
func (p *plan) ask(ctx context.Context, a asker, o initOptions) (err error) {
	want := p.now
	if !p.isSetUp() && !p.now.IsSet("public_network") {
		want.PublicNetwork, err = a.yes(ctx, "This founds a new cluster. If this host was a member of "+
			"one, press Ctrl-C, and run \"underlay join\" instead.\n\nIn the public IPFS network, "+
			"anybody can find and fetch the cluster's content, except that of private buckets, and the "+
			"cluster can pin the content of others. Outside it, only the gateway and the APIs give out "+
			"content.",
			"Join the public IPFS network?", "--public-network=true or --public-network=false")
		if err != nil {
			return err
		}
		p.suggest(want, "public_network")
	}
	if o.domain == "" || p.now.Gateway.ACMEDirectory != "" {
		return nil
	}
	if !o.acceptTerms {
		accepted, err := a.yes(ctx, "The certificate for "+o.domain+" comes from Let's Encrypt, and "+
			"appears in public logs. Its terms are at "+letsEncryptTerms, "Accept the terms?",
			"--accept-terms, or name another authority with --gateway-acme-directory")
		if err != nil {
			return err
		}
		if !accepted {
			return cli.Usagef("nothing was changed; leave out --domain, or name another authority with " +
				"--gateway-acme-directory")
		}
	}
	want.Gateway.ACMEDirectory = letsEncrypt
	p.require("gateway.acme_directory", want, "--domain")
	return nil
}
