package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/parse"
)

// ContentPath converts an argument to a content path. The argument is a CID, a path, a URL, or the
// name of a pin. Read-only commands also accept a published name, or one of its addresses. Each
// form may be followed by a path inside the content.
func (s *Session) ContentPath(ctx context.Context, arg string) (string, error) {
	p, fault := parse.Path(arg)
	if fault != nil && strings.Contains(arg, "/") { // the argument may have the form CID/file
		p, fault = parse.Path("/ipfs/" + arg)
	}
	// Look for a published name first: IPFS would read /ipns/my-site as the encoded DNSLink domain
	// my.site.
	if fault == nil && p.Mutable() {
		if found, err := s.pathAt(ctx, arg); found != "" || err != nil {
			return found, err
		}
	}
	if fault == nil {
		return p.String(), s.checkNotName(ctx, arg, p.String())
	}
	if found, err := s.pathNamed(ctx, arg, ""); found != "" || err != nil {
		return found, err
	}
	if name, below, ok := strings.Cut(arg, "/"); ok {
		if found, err := s.pathNamed(ctx, name, below); found != "" || err != nil {
			return found, err
		}
	}
	if found, err := s.pathAt(ctx, arg); found != "" || err != nil {
		return found, err
	}
	return "", fmt.Errorf("%w: %q is neither the name of a pin nor a CID, path or URL",
		ErrNotFound, arg)
}

// pathNamed looks up name among the published names and the pins, and returns the content path of
// the match with the subpath below appended, or "". If both match, the published name wins, because
// the pin may be its earlier version. The pin wins, however, if name is only a custom domain or an
// IPNS name, or if the published name was made by `ipfs name publish`.
func (s *Session) pathNamed(ctx context.Context, name, below string) (string, error) {
	n, err := s.findPublished(ctx, name)
	if err != nil {
		return "", err
	}
	inName := pathIn(n, name, below)
	if inName != "" && !n.Plain && (name == n.Label || slices.Contains(n.Former, name)) {
		return inName, nil
	}
	root, err := s.pinNamed(ctx, name)
	switch {
	case root != "":
		return "/ipfs/" + strings.TrimRight(root+"/"+below, "/"), nil
	// Several pins have this name, so use the published name.
	case inName != "" && errors.As(err, new(UsageError)):
		return inName, nil
	}
	return inName, err
}

// checkNotName refuses an ambiguous argument: arg was parsed as path, but is also the name of a pin
// with different content. It checks only arguments with spaces, in commands that change the
// cluster.
func (s *Session) checkNotName(ctx context.Context, arg, path string) error {
	if !s.changes || len(strings.Fields(arg)) < 2 {
		return nil
	}
	named, err := s.pinNamed(ctx, arg)
	switch {
	case IsStatus(err, http.StatusForbidden): // the caller may not look up pins by name
		return nil
	case named != "" && "/ipfs/"+named != path:
		return Usagef("%q is the name of the pin of %s, and also refers to %s; use one of these",
			arg, named, path)
	}
	return err
}

// pinNamed returns the CID of the pin with a name, or "" if there is none. It refuses to choose
// among several, with a UsageError.
func (s *Session) pinNamed(ctx context.Context, name string) (string, error) {
	if name == "" { // an empty name would match all unnamed pins
		return "", nil
	}
	var found []string
	err := s.API.Allocations(ctx, client.Selection{NamePrefix: name}, func(pin clusterapi.Pin) error {
		if pin.Name == name {
			found = append(found, pin.Cid.String())
		}
		return nil
	})
	switch {
	case err != nil:
		return "", fmt.Errorf("look for a pin named %q: %w", name, err)
	case len(found) < 2:
		return strings.Join(found, ""), nil
	}
	return "", Usagef("%d pins have the name %q; use the CID of one of them: %s", len(found), name,
		strings.Join(found, ", "))
}

// ResolveTargets replaces each argument with its CID or path. Commands call it before their first
// change, so that they change nothing if any argument is wrong.
func (s *Session) ResolveTargets(ctx context.Context, args []string) error {
	for i, arg := range args {
		p, err := s.ContentPath(ctx, arg)
		if errors.Is(err, ErrNotFound) {
			return UsageError{Err: err}
		}
		if err != nil {
			return err
		}
		args[i] = strings.TrimPrefix(p, "/ipfs/")
		if strings.Contains(args[i], "/") {
			args[i] = p
		}
	}
	return nil
}

// ResolveCIDs is like ResolveTargets, but resolves paths to CIDs.
func (s *Session) ResolveCIDs(ctx context.Context, args []string) error {
	if err := s.ResolveTargets(ctx, args); err != nil {
		return err
	}
	for i, arg := range args {
		if strings.HasPrefix(arg, "/") {
			resolved, err := s.API.Resolve(ctx, arg)
			if err != nil {
				return PrefixError(arg, err)
			}
			args[i] = strings.TrimPrefix(resolved, "/ipfs/")
		}
	}
	return nil
}

// ReplaceNames replaces the names of pins with their CIDs, and leaves other arguments unchanged.
func (s *Session) ReplaceNames(ctx context.Context, args []string) error {
	for i, arg := range args {
		if _, err := parse.Path(arg); err == nil || strings.HasPrefix(arg, "/") {
			continue
		}
		c, err := s.pinNamed(ctx, arg)
		// Fail only if several pins have the name. After other errors, the argument stays unchanged.
		if errors.As(err, new(UsageError)) {
			return err
		}
		if c != "" {
			args[i] = c
		}
	}
	return nil
}

// BucketName returns the name in an argument such as photos or s3://photos/.
func BucketName(arg string) string {
	return strings.TrimSuffix(strings.TrimPrefix(arg, "s3://"), "/")
}
