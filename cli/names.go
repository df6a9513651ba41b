package cli

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/parse"
)

// This file finds the content of published names, for read-only commands.

// findPublished looks up a published name by its label, custom domain or IPNS name. It returns the
// zero Name if the caller sees no such name, or if the command changes the cluster.
func (s *Session) findPublished(ctx context.Context, address string) (api.Name, error) {
	_, isHost := parse.Host(address)
	if s.changes || address == "" || !isHost && address != parse.Label(address) {
		return api.Name{}, nil
	}
	n, err := s.API.Name(ctx, address)
	switch {
	case IsStatus(err, http.StatusNotFound), IsStatus(err, http.StatusForbidden):
		return api.Name{}, nil
	case err != nil:
		return api.Name{}, fmt.Errorf("look for the published name %q: %w", address, err)
	}
	return n, nil
}

// pathIn returns the content path of a file or folder within a published name, or "" for the zero
// Name. The argument label selects a preview; if none matches, the current version is used. The
// argument below is a path inside that version. If the version is a single file, below may also be
// the file's name.
func pathIn(n api.Name, label, below string) string {
	shown := n.Current()
	for _, v := range n.Versions {
		if v.Label == label { // only previews have labels of their own
			shown = v
		}
	}
	below = strings.Trim(below, "/")
	if shown.Target() == "" || below == "" || below == shown.File {
		return shown.Target()
	}
	return shown.Target() + "/" + below
}

// pathAt returns the content path for the URL or /ipns/ path of a published name, or "" if arg is
// not such an address.
func (s *Session) pathAt(ctx context.Context, arg string) (string, error) {
	address, below := splitAddress(arg)
	n, err := s.findPublished(ctx, address)
	if err != nil {
		return "", err
	}
	if label, domain, isHost := strings.Cut(address, "."); isHost && len(n.Versions) == 0 {
		n, err = s.findPublished(ctx, label)
		own, _ := url.Parse(n.URL) // own is nil if the name's URL is invalid
		if err != nil || own == nil || own.Hostname() != n.Label+"."+domain {
			return "", err
		}
		address = label // the host is LABEL.DOMAIN, the name's own subdomain
	}
	if n.Gone != nil {
		return "", fmt.Errorf("%w: %s was taken down", ErrNotFound, n.Label)
	}
	return pathIn(n, address, below), nil
}

// splitAddress splits a URL or an /ipns/LABEL/PATH into its host or label, and the remaining path.
// Both results are empty if arg has neither form.
func splitAddress(arg string) (address, below string) {
	if rest, ok := strings.CutPrefix(arg, "/ipns/"); ok {
		address, below, _ = strings.Cut(rest, "/")
		return address, below
	}
	if first, _, _ := strings.Cut(arg, "/"); strings.Contains(first, ".") {
		arg = "http://" + arg
	}
	u, err := url.Parse(arg)
	if err != nil || u.Host == "" {
		return "", ""
	}
	if strings.HasPrefix(u.Path, "/ipns/") {
		return splitAddress(u.Path)
	}
	address, _, _ = strings.Cut(strings.ToLower(u.Hostname()), ".ipns.")
	return address, u.Path
}
