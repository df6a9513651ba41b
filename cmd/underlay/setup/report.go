package setup

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/internal/human"
)

const reportWidth = 80

const (
	ticketWarning = "The ticket has the cluster's secret and the admin token. Whoever holds it can " +
		"read, change and delete everything, and it never expires. Keep it like a root password."
	returnsByJoin = "A member that has lost its settings returns by \"underlay join\", with a ticket " +
		"from another member. Never run init on it, which would found a second cluster."
)

// report is the result of init and join, and their output with --json.
type report struct {
	Running bool `json:"running"`
	Ready   bool `json:"ready"`             // the peer takes part in its cluster
	Members int  `json:"members,omitempty"` // 0: unknown
	// Missing are the hosts that must join before the cluster forms.
	Missing []string `json:"missing,omitempty"`
	// Start has the commands that start the peer, if no service does that.
	Start       []string             `json:"start,omitempty"`
	Gateway     string               `json:"gateway"`
	API         string               `json:"api"`
	S3          string               `json:"s3,omitempty"`
	TokenFile   string               `json:"admin_token_file,omitempty"`
	Certificate *api.HostCertificate `json:"certificate,omitempty"`
	Ticket      string               `json:"ticket,omitempty"`

	founded bool  // by init
	fault   error // why the peer is not ready, although it should be
}

// print prints the report, and returns its fault.
func (r report) print(ctx context.Context, s *cli.Session, p *plan) error {
	if err := ctx.Err(); err != nil || r.fault != nil && !r.Running {
		return cmp.Or(err, r.fault)
	}
	c, host := p.now, ownHost(ctx, p.now)
	r.Gateway = cmp.Or(c.Gateway.PublicURL.Bare(), "http://"+reachedAt(c.Gateway.Listen, host))
	r.API, r.TokenFile = privateURL(c, c.API.Listen, host), c.API.AdminTokenFile
	if c.S3.Listen != "" {
		r.S3 = cmp.Or(c.S3.PublicURL.Bare(), privateURL(c, c.S3.Listen, host))
	}
	if !r.Running {
		r.Start = p.startCommands(s.Program)
	}
	parts := []string{r.state(p, s.Program), r.table(p, host), apiAdvice(c), gatewayAdvice(p)}
	if r.founded {
		parts = append(parts, r.nextHosts(p))
	}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	err := s.Result(r, r.Ticket, cli.ExpandCommands(s.Program, strings.Join(parts, "\n\n")))
	for _, warning := range r.warnings(p) {
		s.Warn("warning: %s", warning)
	}
	return cmp.Or(r.fault, err)
}

// domainOf returns the host for which the gateway orders its own certificate, or "".
func domainOf(c config.Config) string {
	u, err := url.Parse(c.Gateway.PublicURL.Bare())
	if err != nil || c.Gateway.TLSListen == "" {
		return ""
	}
	return u.Hostname()
}

// reachedAt returns a listener's address, with host in the place of "all addresses".
func reachedAt(listen, host string) string {
	if ip, _ := netip.ParseAddr(hostOf(listen)); hostOf(listen) == "" || ip.IsUnspecified() {
		return net.JoinHostPort(host, portOf(listen))
	}
	return listen
}

// privateURL returns the URL of a private listener for other hosts.
func privateURL(c config.Config, listen, host string) string {
	if c.API.TLSAutomatic {
		host = cmp.Or(domainOf(c), host)
	}
	return c.API.Scheme() + reachedAt(listen, host)
}

// state says what works now.
func (r report) state(p *plan, program string) string {
	text := "The peer runs, in a cluster of " + human.Plural(r.Members, "member") + "."
	switch {
	case !r.Running:
		return "The files are written. No service runs this peer, so start it yourself:\n\n  " +
			strings.Join(r.Start, "\n  ") + "\n\nThen it has these addresses:"
	case len(r.Missing) > 0:
		text = "The peer runs, and waits for " + strings.Join(r.Missing, " and ") + ". The gateway and " +
			"the APIs work once the cluster has formed, which needs all hosts."
	case !r.Ready || r.Members == 0:
		text = "The peer runs."
	}
	if !p.service && p.changes() {
		text += " Restart it, so that it uses its new settings."
	}
	status := p.sudo + cmp.Or(program, cli.Name) + " status"
	return cli.Wrap(text+" \""+status+"\" shows more.", reportWidth)
}

// startCommands returns the commands that run the peer without a service.
func (p *plan) startCommands(program string) []string {
	daemon := cmp.Or(program, cli.Name) + " daemon --config " + cli.ShellWord(p.doc.Name)
	if p.uid == -1 {
		return []string{p.sudo + daemon}
	}
	asUser := "setpriv --reuid " + systemUser + " --regid " + systemUser + " --init-groups"
	if hasLowPort(p.now) {
		asUser += " --inh-caps +net_bind_service --ambient-caps +net_bind_service"
	}
	return []string{p.sudo + "install -d -o " + systemUser + " " + runtimeDir, p.sudo + asUser +
		" env HOME=" + systemDataDir + " XDG_RUNTIME_DIR=" + runtimeDir + " " + daemon}
}

// table lists the addresses, and the ways to the console and to the admin token.
func (r report) table(p *plan, host string) string {
	c := p.now
	local := reachedAt(c.API.Listen, "127.0.0.1")
	tunnel := "ssh -N -L " + portOf(local) + ":" + local
	// Without a URL, the console's links lead to its own host. Only root may forward a low port.
	if c.Gateway.PublicURL == "" && !hasLowPort(c) {
		tunnel += " -L " + portOf(c.Gateway.Listen) + ":" + reachedAt(c.Gateway.Listen, "127.0.0.1")
	}
	token := ""
	if r.TokenFile != "" {
		token = p.sudo + "cat " + cli.ShellWord(r.TokenFile) + "   (also the console's password)"
	}
	var lines []string
	for _, row := range [][2]string{
		{"Gateway", r.Gateway}, {"APIs", r.API}, {"S3", r.S3},
		// At localhost the gateway gives each page a subdomain, so none shares the console's host.
		{"Console", c.API.Scheme() + "localhost:" + portOf(local) + "/ui/ on your own machine, after"},
		{"", tunnel + " " + host}, {"Admin token", token},
		{"Network", networkOf(c)}, {"Settings", p.doc.Name},
	} {
		if row[1] != "" {
			lines = append(lines, fmt.Sprintf("  %-12s %s", row[0], row[1]))
		}
	}
	return strings.Join(lines, "\n")
}

func networkOf(c config.Config) string {
	if c.PublicNetwork {
		return "in the public IPFS network"
	}
	return "outside the public IPFS network"
}

func apiAdvice(c config.Config) string {
	switch {
	case len(c.ExposedListeners()) == 0 || c.API.HasTLS():
		return ""
	case c.API.PublicHTTP:
		return cli.Wrap("The APIs accept public addresses without TLS, so others can read the tokens. "+
			"To refuse them, set api.public_http to false.", reportWidth)
	}
	return cli.Wrap("The APIs run without TLS, so they accept only private addresses. For public "+
		"ones, run \"underlay init --domain NAME\".", reportWidth)
}

func gatewayAdvice(p *plan) string {
	if p.now.Gateway.WithoutKey != gatewayconf.Pins {
		return ""
	}
	return cli.Wrap("The gateway serves only pinned content, unless a request has a key from "+
		"\"underlay gateway key create\". To serve all content to everybody, set gateway.without_key "+
		"to everything on all hosts, and reload the peers.", reportWidth)
}

// nextHosts says how further hosts join.
func (r report) nextHosts(p *plan) string {
	text := cli.Wrap(returnsByJoin, reportWidth)
	if r.Ticket != "" {
		return text + "\n\n" + describeTicket(p, "each other host", r.Ticket)
	}
	return "To add a host, run here:\n\n  " + p.command("peers invite HOST") + "\n\n" + text
}

func describeTicket(p *plan, where, ticket string) string {
	return cli.Wrap(fmt.Sprintf("On %s, install underlay, run \"sudo underlay join\", and paste this "+
		"ticket. The host looks for members at %s, and will be %s.", where,
		strings.Join(p.now.Cluster.Peers, ", "), networkOf(p.now)), reportWidth) +
		"\n\n" + ticket + "\n\n" + cli.Wrap(ticketWarning, reportWidth)
}

func (r report) warnings(p *plan) (all []string) {
	c := p.now
	if r.Ready && domainOf(c) != "" && (r.Certificate == nil || r.Certificate.End.IsZero()) {
		why := "the order is not finished"
		if r.Certificate != nil && r.Certificate.Error != "" {
			why = cli.Printable(r.Certificate.Error)
		}
		all = append(all, fmt.Sprintf("%s has no certificate yet, so HTTPS does not work: %s. The "+
			"members must reach the authority, and the name must lead to their ports 80 and 443. They "+
			"keep trying; see \"%sunderlay certs ls\"", domainOf(c), why, p.sudo))
	}
	if p.isSetUp() && len(c.Cluster.Peers) > 0 && c.SharedDigest() != p.conf.SharedDigest() {
		all = append(all, "all members need these new settings; run the same command on each of them, "+
			"one at a time")
	}
	if cmp.Or(r.Members, len(c.Cluster.Peers)) == 2 {
		all = append(all, "two members tolerate no failure: while either is down, nothing can be "+
			"changed. Add a third with \"underlay peers invite HOST\"")
	}
	return all
}
