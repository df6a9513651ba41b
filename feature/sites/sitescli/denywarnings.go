package sitescli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
)

// warningTimeout bounds the lookups that a command makes only to print warnings.
const warningTimeout = 5 * time.Second

// resolvedRule is the result of resolving a rule's path in the cluster, without searching the
// network.
type resolvedRule struct {
	// paths all lead to the same content: the rule's own path, and for each CID resolved on the way,
	// that CID followed by the rest of the path.
	paths []string
	// missing is true if the path certainly does not exist, and false if it exists or that is unknown.
	missing bool
}

// resolveRule resolves the path of a canonical rule. It resolves one component at a time, because
// the lookup of a whole path can mistake a missing block for a missing folder entry.
func resolveRule(ctx context.Context, s *cli.Session, rule string) resolvedRule {
	rr := resolvedRule{paths: []string{rule}}
	at, steps := splitRule(rule)
	if key, isName := strings.CutPrefix(at, "/ipns/"); isName {
		n, err := s.API.Name(ctx, key)
		if err != nil {
			return rr
		}
		var first []string
		at, first = splitRule(n.Current().Target())
		steps = append(first, steps...)
	}
	if !strings.HasPrefix(at, "/ipfs/") {
		return rr
	}
	for i, step := range append(slices.Clip(steps), "index.html") {
		rr.paths = append(rr.paths, strings.Join(append([]string{at}, steps[i:]...), "/"))
		var err error
		if at, err = s.API.ResolveOffline(ctx, at+"/"+step); err != nil {
			// Foreign text of kubo: its RPC API has no error code for a missing link.
			rr.missing = i < len(steps) && strings.Contains(err.Error(), "no link named")
			return rr
		}
	}
	rr.paths = append(rr.paths, at)
	return rr
}

// splitRule returns the root of a path, such as /ipfs/CID, and the names below it.
func splitRule(rule string) (root string, below []string) {
	parts := strings.Split(rule, "/")
	end := min(len(parts), 3)
	return strings.Join(parts[:end], "/"), parts[end:]
}

// isDeniedBy reports whether a rule covers any of the equivalent paths in rr.paths. A rule that has
// only the hash of a path never matches.
func (rr resolvedRule) isDeniedBy(r api.DenyRule) bool {
	rule := withoutCodec(r.Rule)
	return slices.ContainsFunc(rr.paths, func(form string) bool {
		return strings.HasPrefix(withoutCodec(form)+"/", rule+"/")
	})
}

// withoutCodec normalizes the CID in a path, so that all versions and codecs of a CID compare
// equal.
func withoutCodec(path string) string {
	root, below := splitRule(path)
	text, isContent := strings.CutPrefix(root, "/ipfs/")
	c, err := cid.Decode(text)
	if !isContent || err != nil {
		return path
	}
	return strings.Join(append([]string{"/ipfs", c.Hash().HexString()}, below...), "/")
}

// warnMissing warns about the rules whose paths do not exist, and returns the other rules.
func warnMissing(ctx context.Context, s *cli.Session, rules []string) []string {
	ctx, cancel := context.WithTimeout(ctx, warningTimeout)
	defer cancel()
	return slices.DeleteFunc(slices.Clone(rules), func(rule string) bool {
		if _, below := splitRule(rule); len(below) == 0 || !resolveRule(ctx, s, rule).missing {
			return false
		}
		s.Warn("warning: there is no file or folder at %s now; check the spelling. The rule stays.",
			cli.Printable(rule))
		return true
	})
}

// warnDenied warns about each rule that still denies one of the paths. It ignores failed lookups.
func warnDenied(ctx context.Context, s *cli.Session, paths ...string) {
	ctx, cancel := context.WithTimeout(ctx, warningTimeout)
	defer cancel()
	all, _ := s.API.Denied(ctx)
	if len(all) == 0 {
		return
	}
	for _, path := range paths {
		t := resolveRule(ctx, s, path)
		for _, r := range all {
			if t.isDeniedBy(r) {
				s.Warn("warning: the rule %s still denies %s; \"underlay deny rm\" removes a rule",
					cli.Printable(r.Rule), cli.Printable(path))
			}
		}
	}
}
