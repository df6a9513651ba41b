package sitescli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
)

// renewalTimeout bounds the wait for a certificate order. It exceeds the order's own timeout.
const renewalTimeout = 4 * time.Minute

func certsCommand(g *cli.Globals) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "certs",
		Short: "List and renew the gateway's certificates",
		Long: "List and renew the certificates that the gateway orders for HTTPS, if " +
			"gateway.tls_listen is set. It renews them automatically.",
	}, g.ReadCommand(&cobra.Command{
		Use:   "ls",
		Short: "List the certificates, with the reasons for failed orders",
	}, listCerts), g.WriteCommand(&cobra.Command{
		Use:   "renew HOST",
		Short: "Order a new certificate for a host now, and wait for it",
		Long: "Order a new certificate for a host now, and wait for it. The old one is served until " +
			"then, and is not revoked. The command refuses while the authority's limits are near.",
	}, renewCert))
}

func listCerts(ctx context.Context, s *cli.Session, _ []string) error {
	all, err := s.API.Certificates(ctx)
	if err != nil {
		return err
	}
	s.BeginTable("HOST", "STATE", "EXPIRES", "NEXT ORDER", "LAST FAILURE")
	for _, c := range all {
		end, next := "-", "now"
		if !c.End.IsZero() {
			end = c.End.UTC().Format(time.DateOnly)
		}
		if !c.Ordering {
			next = "in " + human.Duration(time.Until(c.Next))
		}
		s.Row(c, c.Host, c.Host, strings.ReplaceAll(c.State, "_", " "), end, next,
			cmp.Or(cli.Printable(c.Error), "-"))
	}
	return nil
}

func renewCert(ctx context.Context, s *cli.Session, args []string) error {
	host, ok := parse.Host(args[0])
	if !ok {
		return cli.Usagef("%q is not a host name, such as www.example.org", args[0])
	}
	c, err := s.API.RenewCertificate(ctx, host)
	if err != nil {
		return err
	}
	if c.Ordering {
		if c, err = awaitOrder(ctx, s, c.Host); err != nil {
			return err
		}
	}
	if c.Error != "" {
		return fmt.Errorf("the order for %s failed, and is repeated in %s: %s", c.Host,
			human.Duration(time.Until(c.Next)), cli.Printable(c.Error))
	}
	return s.Result(c, c.Host, fmt.Sprintf("%s has a new certificate, valid until %s", c.Host,
		c.End.UTC().Format(time.DateOnly)))
}

// awaitOrder returns the certificate of a host when its running order has ended.
func awaitOrder(ctx context.Context, s *cli.Session, host string) (c api.HostCertificate,
	err error) {
	began := time.Now()
	err = cli.Follow(ctx, cli.SlowPoll, func() (bool, error) {
		all, err := s.API.Certificates(ctx)
		if err != nil {
			return false, err
		}
		i := slices.IndexFunc(all, func(other api.HostCertificate) bool { return other.Host == host })
		if i < 0 {
			return false, fmt.Errorf("%s: %w: the gateway no longer serves it", host, cli.ErrNotFound)
		}
		c = all[i]
		if c.Ordering && time.Since(began) > renewalTimeout {
			return false, fmt.Errorf("the order for %s has not ended after %s; see the leader's log", host,
				human.Duration(renewalTimeout))
		}
		return !c.Ordering, nil
	})
	return c, err
}
