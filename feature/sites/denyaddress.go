package sites

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/shared/denylist"
)

// RuleFor returns the deny rule for an address of a published name, and other texts unchanged. The
// rule names the key, so it covers all addresses and survives a rename. For a preview it names the
// preview's content, because the key would deny the current version too. A web address that
// leads to no name and contains no content path is refused with denylist.ErrInvalid.
func (s *Sites) RuleFor(ctx context.Context, text string) (string, error) {
	addresses, below := addressesIn(text)
	for _, address := range addresses {
		n, found, err := s.o.IPNS.SiteAt(ctx, address)
		if err != nil {
			return "", fmt.Errorf("find the name at %s: %w", address, err)
		}
		if !found {
			continue
		}
		root, current := "/ipns/"+n.IPNS, n.Current()
		if current.Label != "" {
			root = current.Target()
		}
		if below = strings.Trim(below, "/"); below == "" || below == current.File {
			return root, nil
		}
		return root + "/" + below, nil
	}
	return text, checkAddress(text, addresses)
}

// checkAddress refuses a web address that is no rule by itself. No name is at any of its addresses.
func checkAddress(text string, addresses []string) error {
	u, isWeb := parse.WebAddress(text)
	if _, err := parse.Path(text); err == nil || !isWeb || u.Scheme == "ipfs" || u.Scheme == "ipns" {
		return nil
	}
	problem := fmt.Sprintf("no published name has the host %q", u.Hostname())
	switch {
	case len(addresses) == 1 && !strings.Contains(addresses[0], "."):
		problem = fmt.Sprintf("no published name has the label %q", addresses[0])
	case strings.HasPrefix(u.Path, "/ipfs/"):
		problem = fmt.Sprintf("%q has no valid CID", text)
	}
	return fmt.Errorf("%w: %s; a rule is a CID, /ipfs/CID[/PATH], /ipns/NAME[/PATH], //HASH, or an "+
		"address of a name that \"underlay names ls\" lists", denylist.ErrInvalid, problem)
}

// addressesIn returns the labels or hosts at which a text may have a name, and the path below them.
// It leaves out the texts that are rules already: those with a CID or a key, and /ipns/DOMAIN.
func addressesIn(text string) (addresses []string, below string) {
	if p, err := parse.Path(text); err == nil && !p.Mutable() {
		return nil, ""
	}
	path := strings.Replace(strings.TrimSpace(text), "ipns://", "/ipns/", 1)
	if u, ok := parse.WebAddress(path); ok {
		path = u.Path
		host := strings.ToLower(strings.TrimSuffix(u.Hostname(), "."))
		switch label, _, isSubdomain := strings.Cut(host, ".ipns."); {
		case isSubdomain:
			path = "/ipns/" + label + path
		case !strings.HasPrefix(path, "/ipns/"):
			// A host without a dot is a machine, even if a label has its name.
			return slices.DeleteFunc([]string{host, domains.WWWCounterpart(host)},
				func(h string) bool { return !strings.Contains(h, ".") }), path
		}
	}
	rest, isName := strings.CutPrefix(path, "/ipns/")
	label, below, _ := strings.Cut(rest, "/")
	_, notKey := ipns.NameFromString(label)
	if !isName || label == "" || strings.Contains(label, ".") || notKey == nil {
		return nil, ""
	}
	return []string{label}, below
}
