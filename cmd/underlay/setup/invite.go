package setup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/discover"
	"github.com/underlay/underlay/peer/datadir"
)

// onlyJoins is the value of cluster.bootstrap_expect for a peer that never founds a cluster.
const onlyJoins = -1

// invitation is the output of "underlay peers invite".
type invitation struct {
	Ticket string `json:"ticket"`
	// Peers are the addresses at which the new host looks for members, and its own.
	Peers []string `json:"peers"`
	// Left are the paths of this member's settings that the ticket lacks.
	Left []string `json:"left_out"`
}

// InviteCommand returns "underlay peers invite".
func InviteCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "invite HOST",
		Short: "Print a ticket with which a host joins",
		Long: "Print a ticket for \"underlay join\" on HOST, which is an address or a name. Run the " +
			"command on a member, because the ticket is made from its files. " + ticketWarning +
			"\n\nThe command adds HOST to cluster.peers of this member, and sets " +
			"cluster.bootstrap_expect to -1. If the member loses its data, it then rejoins, and founds " +
			"no second cluster. It needs no restart.",
		Example: "  sudo underlay peers invite 10.0.0.4\n" +
			"  sudo underlay peers invite -q 10.0.0.4 | ssh 10.0.0.4 sudo underlay join",
	}
	file := addConfigFlag(cmd)
	return g.LocalCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		return withHost(ctx, s, *file, s.Lookup, func(h *host) error {
			p := newPlan(h)
			in, err := p.invite(ctx, withPort(args[0], portOf(h.conf.Cluster.Listen)))
			if err != nil {
				return err
			}
			warnOfLeft(s, in.Left)
			if p.hasEarlierSecret() {
				s.Warn("warning: this host's settings have an earlier secret, with which it could not "+
					"rejoin; copy the one in use from %s", datadir.Paths(p.now.DataDir).SecretFile())
			}
			return s.Result(in, in.Ticket, describeTicket(p, args[0], in.Ticket))
		})
	})
}

// warnOfLeft names the settings that a ticket lacks.
func warnOfLeft(s *cli.Session, left []string) {
	if len(left) > 0 {
		s.Warn("warning: these settings of this host are not in the ticket; set them on a new host "+
			"that needs them: %s", strings.Join(left, ", "))
	}
}

// invite makes this member's settings safe for a cluster with one more host, and returns its ticket.
func (p *plan) invite(ctx context.Context, entry string) (in invitation, err error) {
	known, err := knownSecrets(p.now.DataDir)
	if err != nil {
		return in, err
	}
	if err := p.checkInviter(len(known) > 0); err != nil {
		return in, cli.UsageError{Err: err}
	}
	want, c := p.now, p.now.Cluster
	// Hosts that all expect each other found no second cluster, and may not have founded theirs yet.
	if c.BootstrapExpect != 0 || len(c.Peers) < 2 || !slices.Contains(c.Peers, entry) {
		want.Cluster.Peers, want.Cluster.BootstrapExpect = union(c.Peers, entry), onlyJoins
		if err := want.Validate(); err != nil || discover.KindOf(entry) != "" {
			return in, cli.Usagef("%q is not an address or a name, such as 10.0.0.4 or host-4:9096", entry)
		}
		if p.waitsForCluster(ctx) {
			return in, cli.Usagef("this peer is in no cluster yet; first let %s form it, correct "+
				"that list with \"%s\", or run this command on a member", strings.Join(c.Peers, ", "),
				p.command("init --peers HOSTS"))
		}
		own, err := ownAddresses(ctx, c, entry)
		if err != nil {
			return in, cli.UsageError{Err: err}
		}
		want.Cluster.Peers = union(union(c.Peers, own...), entry)
		p.set("cluster.peers", want)
		p.set("cluster.bootstrap_expect", want)
	}
	// A secret that only the data directory has would be lost with it.
	p.requireFile(secretFile(), known[0], "the secret in use")
	p.validate()
	if err := p.refusal(); err != nil {
		return in, err
	}
	t, left, err := newTicket(p.now, known[0])
	if err != nil {
		return in, err
	}
	return invitation{t.encode(), p.now.Cluster.Peers, append([]string{}, left...)}, p.write()
}

// checkInviter refuses a host whose files do not describe a cluster that grows by tickets.
func (p *plan) checkInviter(hasRun bool) error {
	switch c := p.now; {
	case p.file.Text == nil:
		return fmt.Errorf("%s does not exist; run this command on a member, and name its settings "+
			"file with --config", p.file.Name)
	case !hasRun:
		return fmt.Errorf("no peer has run in %s; run this command on a member, or set up a new "+
			"cluster with \"underlay init\"", c.DataDir)
	case c.Cluster.Genesis != "" || c.Cloud == "kubernetes":
		return errors.New("the stack or the chart adds this cluster's peers; see docs/operate/grow.md")
	case c.Cluster.Edge:
		return errors.New("an edge may have settings of its own; run this command on another member")
	}
	if peer, _ := p.running(); peer.Shared != "" && peer.Shared != p.now.SharedDigest() {
		return fmt.Errorf("the running peer has other settings than %s, among those that all members "+
			"share. Move its flags and variables to that file, or restart it if you have changed the file",
			p.file.Name)
	}
	return p.now.Validate()
}

// ownAddresses returns the entries at which a new host reaches the peer with these settings.
func ownAddresses(ctx context.Context, c config.Cluster, entry string) ([]string, error) {
	if isOwn(ctx, c, entry) {
		return nil, fmt.Errorf("%s is this host; name the new one", entry)
	}
	if len(c.Announce) > 0 {
		return c.Announce, nil
	}
	source, err := sourceFor(ctx, entry)
	if err != nil {
		return nil, fmt.Errorf("find the way to %s: %w; check its name, or give its address", entry, err)
	}
	from, _ := netip.ParseAddr(source)
	host := hostOf(c.Listen)
	switch listen, _ := netip.ParseAddr(host); { // the zero value for a name
	case (listen.IsLoopback() || host == "localhost") && !from.IsLoopback():
		return nil, fmt.Errorf("cluster.listen: other hosts cannot reach %s; set it to [::]:%s, and "+
			"restart the peer", c.Listen, portOf(c.Listen))
	case host != "" && !listen.IsUnspecified():
		return []string{c.Listen}, nil
	}
	return []string{net.JoinHostPort(source, portOf(c.Listen))}, nil
}
