package sites

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/go-cid"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/shared/keys"
)

// These limits keep a name within one replicated value.
const (
	keepDefault = 10
	maxKeep     = 100
	maxPreviews = 10
	maxHosts    = 20
	maxFormer   = 50
	maxText     = 255 // bytes of a title or file name
)

// request is a valid wire.NameRequest in canonical form.
type request struct {
	wire.NameRequest
	keepFor time.Duration
	by      string
	at      time.Time
}

func parseRequest(b wire.NameRequest) (r request, err error) {
	down := b.Gone != nil && *b.Gone
	switch r.NameRequest = b; {
	case b == wire.NameRequest{Over: b.Over}:
		return r, invalid("the body asks for no change; set cid, return, label, title, account, " +
			"hosts, keep, keep_for or gone")
	case b.Cid == "" && (b.File != "" || b.Preview || b.Uploaded):
		return r, invalid("cid: is missing")
	case b.Cid != "" && b.Return != "":
		return r, invalid("cid and return: only one version can become current")
	case b.Content && !down:
		return r, invalid("content: needs gone to be true")
	case b.Keep != nil && (*b.Keep < 0 || *b.Keep > maxKeep):
		return r, invalid("keep: must be from 1 to %d, or 0 for the default", maxKeep)
	case strings.ContainsAny(b.File, `/\`):
		return r, invalid("file: must be a name without folders")
	}
	if b.Cid != "" {
		c, err := parse.CID(b.Cid)
		if err != nil {
			return r, invalid("cid: %s", err)
		}
		r.Cid = c.String()
	}
	if b.KeepFor != nil && *b.KeepFor != "0" {
		if r.keepFor, err = human.ParseLifetime(*b.KeepFor); err != nil || r.keepFor < 0 {
			return r, invalid("keep_for: %q is not a time such as 90d, or 0 for ever", *b.KeepFor)
		}
	}
	if b.Hosts != nil {
		if r.Hosts, err = parseHosts(*b.Hosts); err != nil {
			return r, err
		}
	}
	if b.Label != "" {
		err = checkLabel(b.Label)
	}
	return r, cmp.Or(err, checkText("title", b.Title), checkText("file", b.File))
}

// configures reports whether the request changes a name's label, title, hosts or retention.
func (r request) configures() bool {
	return r.Label != "" || r.Title != "" || r.Hosts != nil || r.Keep != nil || r.KeepFor != nil
}

// version returns the version that the request adds to a name, or the zero Version.
func (r request) version(n keys.Site) (keys.SiteVersion, error) {
	v, now := keys.SiteVersion{Cid: r.Cid, File: r.File, Preview: r.Preview}, n.Current()
	if r.Over != "" && !sameCID(r.Over, cmp.Or(now.Cid, now.Path, wire.OverNothing)) {
		return v, changed(n)
	}
	if r.Return == "" {
		return v, nil
	}
	for _, old := range n.Versions {
		if sameCID(r.Return, old.Cid) || r.Return == old.Path ||
			r.Return == wire.ReturnPrevious && !old.Preview && !old.Undone && old != now {
			return keys.SiteVersion{Cid: old.Cid, Path: old.Path, File: old.File}, nil
		}
	}
	if r.Return == wire.ReturnPrevious {
		return v, invalid("%s has no earlier version; \"underlay names log\" lists them", n.Label)
	}
	return v, invalid("%s has no such version; \"underlay names log\" lists them", n.Label)
}

// contentKey returns the same text for all forms of a CID, and other text unchanged.
func contentKey(text string) string {
	if c, err := cid.Decode(text); err == nil {
		return c.Hash().B58String()
	}
	return text
}

func sameCID(a, b string) bool { return contentKey(a) == contentKey(b) }

// apply applies the request's changes to a name. v is the result of version.
func (r request) apply(n *keys.Site, v keys.SiteVersion) {
	if i := slices.Index(n.Versions, n.Current()); i >= 0 && r.Return == wire.ReturnPrevious {
		n.Versions[i].Undone = true
	}
	if v.Target() != "" {
		v.At, v.By = r.at, r.by
		addVersion(n, v)
	}
	if r.Label != "" && r.Label != n.Label {
		n.Former = slices.DeleteFunc(append(n.Former, n.Label),
			func(old string) bool { return old == r.Label })
		n.Label = r.Label
	}
	if n.Title = cmp.Or(strings.TrimSpace(r.Title), n.Title); n.Title == n.Label {
		n.Title = ""
	}
	if r.Hosts != nil {
		n.Hosts = *r.Hosts
	}
	if r.Keep != nil {
		n.Keep = *r.Keep
	}
	if r.KeepFor != nil {
		n.KeepFor = r.keepFor
	}
	if r.Gone == nil {
		return
	}
	if n.Gone = cmp.Or(n.Gone, &keys.SiteTakedown{At: r.at, By: r.by}); !*r.Gone {
		n.Gone = nil
	}
	for i, v := range n.Versions {
		n.Versions[i].Denied = *r.Gone && (v.Denied || r.Content && v.Cid != "")
	}
}

// addVersion puts a version first. It replaces a kept one with the same content.
func addVersion(n *keys.Site, v keys.SiteVersion) {
	now := n.Current()
	if !v.Preview {
		n.Gone = nil
		if v.Target() == now.Target() && v.File == now.File && !now.Denied {
			return
		}
		n.Warnings = nil
	}
	n.Versions = slices.DeleteFunc(n.Versions, func(old keys.SiteVersion) bool {
		same := old.Target() == v.Target() && (old.Preview || !v.Preview)
		if same && v.Preview {
			v.Label = old.Label
		}
		return same
	})
	if v.Preview && v.Label == "" { // unguessable
		v.Label = "preview-" + strings.ToLower(rand.Text()[:16])
	}
	n.Versions = slices.Insert(n.Versions, 0, v)
}

// trim removes the versions that a name no longer keeps. A version ages from the time when it was
// replaced. The current one always stays, and previews displace only each other.
func trim(n *keys.Site, now time.Time) {
	versions, previews, replaced := cmp.Or(n.Keep, keepDefault), maxPreviews, now
	old := func(since time.Time) bool {
		return n.KeepFor > 0 && !since.IsZero() && now.Sub(since) > n.KeepFor
	}
	var kept []keys.SiteVersion
	for _, v := range n.Versions {
		switch {
		case v.Preview && previews > 0 && !old(v.At):
			kept, previews = append(kept, v), previews-1
		case !v.Preview && versions > 0 && !old(replaced):
			kept, versions, replaced = append(kept, v), versions-1, v.At
		}
	}
	if len(kept) == 0 && len(n.Versions) > 0 { // a name with only previews must not vanish
		kept = n.Versions[:1]
	}
	n.Versions = kept
}

// checkLabel returns an error if a label is invalid.
func checkLabel(label string) error {
	if label == "" || label != parse.Label(label) {
		if better := parse.Label(label); better != "" {
			return invalid("%q is not a label: use small letters, digits and single hyphens, such as %s",
				label, better)
		}
		return invalid("%q is not a label: use small letters, digits and single hyphens", label)
	}
	_, notCID := cid.Decode(label)
	_, notName := ipns.NameFromString(label)
	if notCID == nil || notName == nil {
		return invalid("%q is a CID or an IPNS name, and cannot be a label", label)
	}
	return nil
}

// checkText returns an error if a title or file name is invalid.
func checkText(field, s string) error {
	if len(s) > maxText || !utf8.ValidString(s) || strings.ContainsFunc(s, unicode.IsControl) {
		return invalid("%s: must be one line of %d bytes at most", field, maxText)
	}
	return nil
}

// parseHosts returns custom domains in DNS form, without duplicates.
func parseHosts(given []string) (*[]string, error) {
	if len(given) > maxHosts {
		return nil, invalid("hosts: a name can have %d at most", maxHosts)
	}
	var hosts []string
	for _, pasted := range given {
		host, ok := parse.Host(pasted)
		if !ok {
			return nil, invalid("%q is not a host name: write it as www.example.org", pasted)
		}
		if !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return &hosts, nil
}
