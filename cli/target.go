package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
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
// the pin may be its earlier version. A pin's chosen name wins, however, if name is only a custom
// domain or an IPNS name, or if the published name was made by `ipfs name publish`.
func (s *Session) pathNamed(ctx context.Context, name, below string) (string, error) {
	n, err := s.findPublished(ctx, name)
	if err != nil {
		return "", err
	}
	inName := pathIn(n, name, below)
	if inName != "" && !n.Plain && (name == n.Label || slices.Contains(n.Former, name)) {
		return inName, nil
	}
	pin, err := s.pinNamed(ctx, name)
	switch {
	// A UsageError means that several pins have this name.
	case inName != "" && (api.HasAutoName(pin) || errors.As(err, new(UsageError))):
		return inName, nil
	case pin.Defined():
		return "/ipfs/" + strings.TrimRight(pin.Cid.String()+"/"+below, "/"), nil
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
	case named.Defined() && "/ipfs/"+named.Cid.String() != path:
		return Usagef("%q is the name of the pin of %s, and also refers to %s; use one of these",
			arg, named.Cid, path)
	}
	return err
}

// pinNamed returns the pin with a name, which is undefined if there is none. One chosen name wins
// over automatic ones, except with [Session.Unpins]. Any other choice is refused with a UsageError.
func (s *Session) pinNamed(ctx context.Context, name string) (clusterapi.Pin, error) {
	if name == "" { // an empty name would match all unnamed pins
		return clusterapi.Pin{}, nil
	}
	var best clusterapi.Pin
	var chosen, automatic []string
	err := s.API.Allocations(ctx, client.Selection{NamePrefix: name}, func(pin clusterapi.Pin) error {
		if pin.Name != name {
			return nil
		}
		if len(chosen) == 0 {
			best = pin
		}
		if api.HasAutoName(pin) {
			automatic = append(automatic, pin.Cid.String()+" (named after its file)")
		} else {
			chosen = append(chosen, pin.Cid.String())
		}
		return nil
	})
	all := slices.Concat(chosen, automatic)
	switch {
	case err != nil:
		return clusterapi.Pin{}, fmt.Errorf("look for a pin named %q: %w", name, err)
	case len(all) < 2:
		return best, nil
	case len(chosen) == 1 && !s.Unpins:
		if IsTerminal(s.Stderr) { // a script may mix standard error into the content
			s.Note("%d pins have the name %q; using %s, because a chosen name wins over a file's name",
				len(all), name, best.Cid)
		}
		return best, nil
	}
	return clusterapi.Pin{}, Usagef("%d pins have the name %q; use the CID of one of them: %s",
		len(all), name, strings.Join(all, ", "))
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
		pin, err := s.pinNamed(ctx, arg)
		// Fail only if several pins have the name. After other errors, the argument stays unchanged.
		if errors.As(err, new(UsageError)) {
			return err
		}
		if pin.Defined() {
			args[i] = pin.Cid.String()
		}
	}
	return nil
}

// BucketName returns the name in an argument such as photos or s3://photos/.
func BucketName(arg string) string {
	return strings.TrimSuffix(strings.TrimPrefix(arg, "s3://"), "/")
}
