package gateway

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/gateway/content"
	"github.com/underlay/underlay/gateway/headerhook"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/internal/gatewayconf"
)

var (
	errNoKey     = errors.New("the request has no valid key")
	errNotPinned = errors.New("the root is no pin, and the request has no valid key")
)

// gate decides which visitors get which content. It looks at the root that a request resolves to,
// and never at the stored blocks.
type gate struct {
	withoutKey string
	heldOnly   bool // the operator expects no content of strangers
	visitors   *visitors
	roots      rootCache
	directory  Directory
}

func newGate(o Options, gw config.Gateway) *gate {
	return &gate{withoutKey: cmp.Or(o.Access.WithoutKey, gatewayconf.Everything),
		heldOnly: o.HeldOnly || gw.NoFetch, visitors: newVisitors(o), roots: newRootCache(o.Pins),
		directory: o.Directory}
}

// isOpen reports whether admit would pass every request unchanged.
func (g *gate) isOpen() bool { return g.withoutKey == gatewayconf.Everything && !g.heldOnly }

// admit implements content.Options.Admit.
func (g *gate) admit(r *http.Request, asked content.Root) (content.Admission, error) {
	switch {
	case g.withoutKey == gatewayconf.Nothing:
		return g.admitByKey(r, pages.NeedsKey, errNoKey)
	case asked.Record:
		return g.admitRecord(r, asked.Text)
	}
	root, err := g.roots.decode(asked.Text)
	if err != nil {
		return content.Admission{}, boxo.NewErrorStatusCode(err, http.StatusBadRequest)
	}
	if g.withoutKey == gatewayconf.Pins {
		return g.admitUnderPins(r, asked, root)
	}
	if root.inline {
		if pinned, _ := g.roots.isPin(r.Context(), root); !pinned { // or unknown
			return content.Admission{Mark: markScriptless}, nil
		}
	}
	return content.Admission{}, nil
}

// admitUnderPins is admit for gatewayconf.Pins.
func (g *gate) admitUnderPins(r *http.Request, asked content.Root,
	root *knownRoot) (content.Admission, error) {
	pinned, err := g.roots.isPin(r.Context(), root)
	switch {
	case pinned:
		return content.Admission{}, nil
	case root.inline && root.cid.Type() == cid.Raw: // other codecs could link to any CID
		return content.Admission{Mark: markScriptless}, nil
	case !g.visitors.identify(r).isStranger():
		return content.Admission{Mark: markKeyed}, nil
	case asked.Block && !root.inline: // other nodes fetch the blocks below the pins here
		return content.Admission{HeldOnly: true}, nil
	case err == nil && !asked.Cached:
		pinned, err = g.isNewPin(r.Context(), root)
	}
	switch {
	case err != nil:
		return content.Admission{}, unknownAccess(err)
	case !pinned:
		return content.Admission{}, pages.NotPinned(errNotPinned)
	}
	return content.Admission{}, nil
}

// isNewPin is isPin with the pins that other peers have just acknowledged.
func (g *gate) isNewPin(ctx context.Context, root *knownRoot) (bool, error) {
	if err := g.roots.pins.CatchUp(ctx); err != nil {
		return false, err
	}
	return g.roots.isPin(ctx, root)
}

// isCertainPin implements content.Options.IsPin. A root whose lookup fails counts as no pin.
func (g *gate) isCertainPin(ctx context.Context, asked content.Root) bool {
	root, err := g.roots.decode(asked.Text)
	if err != nil {
		return false
	}
	pinned, err := g.roots.isPin(ctx, root)
	if !pinned && err == nil && !asked.Cached {
		pinned, _ = g.isNewPin(ctx, root)
	}
	return pinned
}

// admitRecord is admit for an IPNS record. The cluster's own records are as open as its pins.
func (g *gate) admitRecord(r *http.Request, text string) (content.Admission, error) {
	name, err := ipns.NameFromString(text)
	if g.withoutKey == gatewayconf.Everything || err != nil { // an invalid name gets 400
		return content.Admission{}, nil
	}
	record, err := g.directory.Record(r.Context(), name)
	switch {
	case err != nil:
		return content.Admission{}, unknownAccess(err)
	case record != nil:
		return content.Admission{}, nil
	}
	return g.admitByKey(r, pages.NotPinned, errNotPinned)
}

// admitByKey admits a request that has a key, an origin or an address, and refuses any other.
func (g *gate) admitByKey(r *http.Request, explain func(error) *pages.Cause,
	why error) (content.Admission, error) {
	if g.visitors.identify(r).isStranger() {
		return content.Admission{}, explain(why)
	}
	return content.Admission{Mark: markKeyed}, nil
}

func unknownAccess(err error) error {
	return boxo.NewErrorStatusCode(err, http.StatusServiceUnavailable)
}

// requireKey applies gatewayconf.Nothing to the requests that have no root too, and refuses before
// any name is resolved.
func (g *gate) requireKey(next http.Handler) http.Handler {
	if g.withoutKey != gatewayconf.Nothing {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g.visitors.identify(r).isStranger() {
			pages.Explain(w, pages.NeedsKey(errNoKey))
			http.Error(w, errNoKey.Error(), http.StatusForbidden)
			return
		}
		headerhook.Serve(next, w, r, markOwnOnly)
	})
}

// markKeyed marks content that only a key, an origin or an address has allowed.
func markKeyed(h http.Header) {
	markOwnOnly(h)
	markScriptless(h)
	// A page's address may have the key. After a redirect, a listed origin must still be named.
	h.Set("Referrer-Policy", "strict-origin")
}

// markOwnOnly lets only the visitor's own browser keep a response. It keeps no page, because a 304
// would not lift the sandbox once the page is pinned.
func markOwnOnly(h http.Header) {
	if strings.HasPrefix(h.Get("Content-Type"), "text/html") {
		markUnshared(h, "private, no-store")
		return
	}
	kept := []string{"private"}
	for directive := range strings.SplitSeq(strings.Join(h["Cache-Control"], ","), ",") {
		directive = strings.TrimSpace(directive)
		switch name, _, _ := strings.Cut(strings.ToLower(directive), "="); name {
		case "max-age", "immutable", "must-revalidate", "no-cache", "no-store", "no-transform":
			kept = append(kept, directive)
		}
	}
	markUnshared(h, strings.Join(kept, ", "))
}

// markScriptless keeps a browser from running a response's scripts, and from giving it the
// gateway's origin. The response's own policies apply too.
func markScriptless(h http.Header) {
	policy := "sandbox"
	if kind := h.Get("Content-Type"); strings.HasPrefix(kind, "video/") ||
		strings.HasPrefix(kind, "audio/") {
		policy += " allow-same-origin" // for the browser's player
	}
	const name = "Content-Security-Policy"
	h[name] = append([]string{policy}, h[name]...) // the old values may belong to the cache
}
