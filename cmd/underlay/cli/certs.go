package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/syncs"
)

// renewalWait is longer than an order may take.
const renewalWait = 4 * time.Minute

func certsCommand(g *globals) *cobra.Command {
	return commandGroup(&cobra.Command{
		Use:   "certs",
		Short: "List and renew the gateway's certificates",
		Long: "List and renew the certificates that the gateway orders for HTTPS, if " +
			"gateway.tls_listen is set. It renews them automatically.",
	}, g.reading(&cobra.Command{
		Use:   "ls",
		Short: "List the certificates, with the reasons for failed orders",
	}, listCerts), g.command(&cobra.Command{
		Use:   "renew HOST",
		Short: "Order a new certificate for a host now, and wait for it",
		Long: "Order a new certificate for a host now, and wait for it. The old one is served until " +
			"then, and is not revoked. The command refuses while the authority's limits are near.",
	}, renewCert))
}

func listCerts(ctx context.Context, s *session, _ []string) error {
	all, err := s.api.Certificates(ctx)
	if err != nil {
		return err
	}
	s.columns("HOST", "STATE", "EXPIRES", "NEXT ORDER", "LAST FAILURE")
	for _, c := range all {
		end, next := "-", "now"
		if !c.End.IsZero() {
			end = c.End.UTC().Format(time.DateOnly)
		}
		if !c.Ordering {
			next = "in " + human.Span(time.Until(c.Next))
		}
		s.row(c, c.Host, c.Host, strings.ReplaceAll(c.State, "_", " "), end, next,
			cmp.Or(printable(c.Error), "-"))
	}
	return nil
}

func renewCert(ctx context.Context, s *session, args []string) error {
	host, ok := parse.Host(args[0])
	if !ok {
		return usagef("%q is not a host name, such as www.example.org", args[0])
	}
	c, err := s.api.RenewCertificate(ctx, host)
	if err != nil {
		return err
	}
	for began, polls := time.Now(), 0; c.Ordering; polls++ {
		if time.Since(began) > renewalWait {
			return fmt.Errorf("the order for %s has not ended after %s; see the leader's log", c.Host,
				human.Span(renewalWait))
		}
		if !syncs.Sleep(ctx, syncs.Backoff(firstPause, maxPause, polls)) {
			return ctx.Err()
		}
		all, err := s.api.Certificates(ctx)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(all, func(other wire.HostCertificate) bool { return other.Host == c.Host })
		if i < 0 {
			return fmt.Errorf("%s: %w: the gateway no longer serves it", c.Host, ErrNotFound)
		}
		c = all[i]
	}
	if c.Error != "" {
		return fmt.Errorf("the order for %s failed, and is repeated in %s: %s", c.Host,
			human.Span(time.Until(c.Next)), printable(c.Error))
	}
	return s.result(c, c.Host, fmt.Sprintf("%s has a new certificate, valid until %s", c.Host,
		c.End.UTC().Format(time.DateOnly)))
}
