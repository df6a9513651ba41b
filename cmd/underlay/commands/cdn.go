package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/cmd/underlay/commands/cdncheck"
	"github.com/underlay/underlay/internal/human"
)

func cdnCommand(g *cli.Globals) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "cdn",
		Short: "Check the CDN in front of the gateway",
	}, cdnCheckCommand(g))
}

func cdnCheckCommand(g *cli.Globals) *cobra.Command {
	var purge bool
	var key string
	cmd := &cobra.Command{
		Use:   "check HOST [NAME]",
		Short: "Find mistakes in the cache rules of a host name",
		Long: "Send requests through the CDN at HOST, a host name or URL of the gateway or of a " +
			"website. The check finds caches that keep errors, names or other formats under a page's " +
			"address, that make browsers keep them, that rewrite HTML, or that give everybody the " +
			"response to a gateway key. It uses addresses that no visitor uses, and reads the front " +
			"page of one published NAME (default: the first that has one). It takes about 15 seconds. " +
			"The exit code is 1 if it finds a mistake, and 4 if HOST is unreachable.",
		Example: "  underlay cdn check gw.example.org\n  underlay cdn check --purge gw.example.org shop\n" +
			"  underlay cdn check --key \"$KEY\" gw.example.org",
	}
	cmd.Flags().StringVar(&key, "key", "", "a gateway `key`; needed if gateway.without_key is pins "+
		"or nothing")
	cmd.Flags().BoolVar(&purge, "purge", false, "also deny a random file for a moment, to see that "+
		"the CDN drops it; needs the scope admin")
	return g.WithSession(cmd, &purge, func(ctx context.Context, s *cli.Session, args []string) error {
		base, err := baseURL(args[0])
		if err != nil {
			return err
		}
		o := cdncheck.Options{URL: base, Key: key}
		o.Names = func(ctx context.Context) ([]string, error) { return liveNames(ctx, s) }
		if len(args) > 1 {
			o.Names = func(context.Context) ([]string, error) { return args[1:], nil }
		}
		if purge {
			o.Allow = s.API.Allow
			o.Deny = func(ctx context.Context, rule string) error {
				_, err := s.API.Deny(ctx, rule, 0, "a check of the CDN")
				return err
			}
		}
		return checkCDN(ctx, s, o)
	})
}

// baseURL turns a host name, or a URL without a path, into SCHEME://HOST. The default is https.
func baseURL(arg string) (string, error) {
	if !strings.Contains(arg, "://") {
		arg = "https://" + arg
	}
	u, err := url.Parse(strings.TrimSuffix(arg, "/"))
	if err != nil || u.Host == "" || u.String() != u.Scheme+"://"+u.Host ||
		u.Scheme != "http" && u.Scheme != "https" {
		return "", cli.Usagef("HOST must be a host name, or a URL without a path, such as " +
			"https://gw.example.org")
	}
	return u.String(), nil
}

// liveNames returns the labels of the published names that are not taken down.
func liveNames(ctx context.Context, s *cli.Session) (labels []string, err error) {
	names, err := s.API.Names(ctx)
	if err != nil {
		return nil, fmt.Errorf("find a published name for the check, or give one as NAME: %w", err)
	}
	for _, n := range names {
		if !n.Plain && n.Gone == nil && n.Current().Cid != "" {
			labels = append(labels, n.Label)
		}
	}
	return labels, nil
}

// checkCDN checks a CDN's configuration and prints the findings. It fails if any check has failed.
func checkCDN(ctx context.Context, s *cli.Session, o cdncheck.Options) error {
	mistakes := 0
	o.OnFinding = func(f cdncheck.Finding) {
		label, short := f.Result, ""
		if f.Result == cdncheck.Failed {
			mistakes++
			label, short = "FAILED", f.Check
		}
		line := fmt.Sprintf("%-8s%s: %s", label, f.Check, cli.Printable(f.Text))
		if f.Repair != "" {
			line += "\n        " + f.Repair
		}
		// The session remembers a write error, and fails the command at its end.
		_ = s.Result(f, short, line)
	}
	err := cdncheck.Run(ctx, o)
	if errors.Is(err, cdncheck.ErrUnreachable) {
		// Make the error match cli.ErrUnreachable; %.0w wraps without adding text.
		err = fmt.Errorf("%w%.0w", err, cli.ErrUnreachable)
	}
	if mistakes > 0 {
		return cmp.Or(err, fmt.Errorf("%s of %s failed; see docs/operate/cloudflare.md",
			human.Plural(mistakes, "check"), o.URL))
	}
	return err
}
