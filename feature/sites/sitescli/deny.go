package sitescli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

func denyCommand(g *cli.Globals) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "deny",
		Short: "Deny content on all gateways",
		Long: "Deny content on the gateways of all peers. A RULE is a CID, the name of a pin, a " +
			"path that begins with /ipfs/ or /ipns/, an address of a published name, or a hash in the " +
			"form //HASH, as in denylists. A path includes everything below it. A CID is denied " +
			"wherever it appears, and Bitswap refuses its block. The private APIs still serve " +
			"denied content.",
	}, denyAddCommand(g), denyRemoveCommand(g), denyListCommand(g))
}

func denyAddCommand(g *cli.Globals) *cobra.Command {
	var reason string
	var legal, content bool
	cmd := &cobra.Command{
		Use:   "add RULE...",
		Short: "Deny content",
		Long: "Deny content. The new rule replaces an earlier one for the same content. The peers also " +
			"purge the content from the CDN, if gateway.cloudflare_zone or gateway.purge_url is set.",
		Example: "  underlay deny add --reason='ticket 17' bafybei...\n" +
			"  underlay deny add --legal /ipns/example.org/page.html\n" +
			"  underlay deny add --content 'hxxps://gw[.]example/ipfs/bafybei.../login.html'",
	}
	cmd.Flags().StringVar(&reason, "reason", "", "`reason` for operators; the public does not see it")
	cmd.Flags().BoolVar(&legal, "legal", false, "return 451, Unavailable For Legal Reasons (default: "+
		"gateway.denied_status)")
	cmd.Flags().BoolVar(&content, "content", false, "also deny the CID that each path leads to now, "+
		"and that of its index.html")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		if err := s.ReplaceNames(ctx, args); err != nil {
			return err
		}
		status := 0
		if legal {
			status = http.StatusUnavailableForLegalReasons
		}
		var denied []string
		deny := func(rules []string) error {
			for _, rule := range rules {
				made, err := s.API.Deny(ctx, rule, status, reason)
				if err != nil {
					return cli.PrefixError(rule, err)
				}
				denied = append(denied, made.Rule)
				name := cli.Printable(made.Rule)
				if err := s.Result(made, name, "denied "+name); err != nil {
					return err
				}
			}
			return nil
		}
		if err := deny(args); err != nil {
			return err
		}
		if content { // the paths were denied first, because finding their CIDs may be slow or fail
			cids, err := contentOf(ctx, s, denied)
			return errors.Join(deny(cids), err)
		}
		if slices.ContainsFunc(warnMissing(ctx, s, denied), func(rule string) bool {
			return strings.Count(rule, "/") > 2 || strings.HasPrefix(rule, "/ipns/")
		}) {
			s.Note("The content stays available under its own CID. Add --content to deny that too.")
		}
		return nil
	})
}

// contentOf returns additional rules for the CID at each denied path, and for the CID of its
// index.html.
func contentOf(ctx context.Context, s *cli.Session, denied []string) (rules []string,
	failed error) {
	for _, rule := range denied {
		if strings.HasPrefix(rule, "//") {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
		for _, below := range []string{"", "/index.html"} {
			found, err := s.API.Resolve(ctx, rule+below)
			// Report a failed lookup. For the optional index.html, report only a timeout or a cancellation.
			if err != nil && (below == "" || ctx.Err() != nil) {
				failed = errors.Join(failed,
					fmt.Errorf("find the CID of %s: %w", cli.Printable(rule+below), err))
				break
			}
			if err == nil && found != rule && strings.Count(found, "/") == 2 {
				rules = append(rules, found)
			}
		}
		cancel()
	}
	return rules, failed
}

func denyRemoveCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rm RULE...",
		Short: "Stop denying content",
		Long: "Remove rules. The command warns if another rule of the cluster still denies the same " +
			"address. It does not look at hashes and denylists.",
		ValidArgsFunction: g.Completion(completeRules),
	}
	content := cmd.Flags().Bool("content", false, "also remove the rules for the CID that each path "+
		"leads to now, and for that of its index.html")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		if err := s.ReplaceNames(ctx, args); err != nil {
			return err
		}
		var paths []string
		// Finally, warn if other rules still deny the paths.
		defer func() { warnDenied(ctx, s, paths...) }()
		for _, text := range args {
			rule, err := s.API.DenyRuleFor(ctx, text)
			if err == nil {
				paths = append(paths, rule)
			}
			switch {
			case !*content:
				err = allow(ctx, s, text)
			case err == nil:
				err = allowWithContent(ctx, s, text, rule)
			}
			if err != nil {
				return cli.PrefixError(text, err)
			}
		}
		return nil
	})
}

// allow removes one deny rule, and prints a confirmation.
func allow(ctx context.Context, s *cli.Session, rule string) error {
	if err := s.API.Allow(ctx, rule); err != nil {
		return err
	}
	return s.Result(cli.Removal{Rule: rule, Removed: true}, "",
		"no longer denied: "+cli.Printable(rule))
}

// allowWithContent undoes "deny add --content": it removes the rule for text, and the rules for its
// content's CIDs. rule is the canonical form of text. It fails if none of these rules exists.
func allowWithContent(ctx context.Context, s *cli.Session, text, rule string) error {
	absent := allow(ctx, s, text)
	if absent != nil && !cli.IsStatus(absent, http.StatusNotFound) {
		return absent
	}
	cids, failed := contentOf(ctx, s, []string{rule})
	for _, c := range cids {
		if err := allow(ctx, s, c); err == nil {
			absent = nil
		} else if !cli.IsStatus(err, http.StatusNotFound) {
			return err
		}
	}
	return errors.Join(absent, failed)
}

func denyListCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:   "ls",
		Short: "List the cluster's rules, without those of denylists",
	}, func(ctx context.Context, s *cli.Session, _ []string) error {
		all, err := s.API.Denied(ctx)
		if err != nil {
			return err
		}
		accounts, labels := s.AccountNames(ctx), labelsOf(ctx, s, all)
		header := []string{"RULE", "STATUS", "CREATED", "BY", "REASON"}
		if len(labels) > 0 {
			header = append(header, "NAME")
		}
		s.BeginTable(header...)
		for _, r := range all {
			status := "default"
			if r.Status != 0 {
				status = strconv.Itoa(r.Status)
			}
			cells := []string{r.Rule, status, human.Ago(r.At, time.Now()), cli.AccountCell(accounts, r.By),
				r.Reason, labels[r.Rule]}
			s.Row(r, cli.Printable(r.Rule), cells[:len(header)]...)
		}
		return nil
	})
}

// labelsOf maps each rule that denies a published name to the name's label. It covers only the
// names that the caller may list.
func labelsOf(ctx context.Context, s *cli.Session, rules []api.DenyRule) map[string]string {
	if !s.HumanOutput() || len(rules) == 0 {
		return nil
	}
	names, _ := s.API.Names(ctx)
	byRoot, byRule := make(map[string]string), make(map[string]string)
	for _, n := range names {
		byRoot["/ipns/"+n.IPNS] = n.Label
	}
	for _, r := range rules {
		if root, _ := splitRule(r.Rule); byRoot[root] != "" {
			byRule[r.Rule] = byRoot[root]
		}
	}
	return byRule
}

// completeRules returns the deny rules, with their reasons, as shell completions.
func completeRules(ctx context.Context, s *cli.Session, _ string) (offers []cobra.Completion) {
	all, _ := s.API.Denied(ctx)
	for _, r := range all {
		offers = append(offers, cobra.CompletionWithDesc(cli.Printable(r.Rule), cli.Printable(r.Reason)))
	}
	return offers
}
