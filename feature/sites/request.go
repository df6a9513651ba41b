package sites

import (
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/shared/keys"
)

// These limits keep a name within one replicated value.
const (
	maxKeep    = 100
	maxHosts   = 20
	maxFormer  = 50
	maxEditors = 50
	maxText    = 255 // bytes of a title or file name
)

// request is a valid api.NameRequest in canonical form.
type request struct {
	api.NameRequest
	keepFor time.Duration
	tenure  string // of the account in Share
	stamp   keys.SiteStamp
}

// parseRequest checks a request, and makes it canonical. Its errors have status 400.
func parseRequest(b api.NameRequest) (request, error) {
	b.Title = strings.TrimSpace(b.Title)
	if err := checkFields(b); err != nil {
		return request{}, err
	}
	r := request{NameRequest: b}
	if b.Cid != "" {
		c, err := parse.CID(b.Cid)
		if err != nil {
			return request{}, invalid("cid: %s", err)
		}
		r.Cid = c.String()
	}
	if b.KeepFor != nil && *b.KeepFor != "0" {
		keepFor, err := human.ParseLifetime(*b.KeepFor)
		if err != nil || keepFor < 0 {
			return request{}, invalid("keep_for: %q is not a time such as 90d, or 0 for ever", *b.KeepFor)
		}
		r.keepFor = keepFor
	}
	if b.Hosts != nil {
		hosts, err := parseHosts(*b.Hosts)
		if err != nil {
			return request{}, err
		}
		r.Hosts = &hosts
	}
	return r, nil
}

// checkFields checks the combination of a request's fields, and those that need no parsing.
func checkFields(b api.NameRequest) error {
	down := b.Gone != nil && *b.Gone
	switch {
	case b == api.NameRequest{Over: b.Over, Force: b.Force}:
		return invalid("the body asks for no change; set cid, return, label, title, account, " +
			"share, unshare, hosts, keep, keep_for, copies, spa or gone")
	case b.Cid == "" && (b.File != "" || b.Preview || b.Uploaded || b.Project != ""):
		return invalid("cid: is missing")
	case b.PreviewSPA && !b.Preview:
		return invalid("preview_spa: needs preview to be true")
	case b.Cid != "" && b.Return != "":
		return invalid("cid and return: only one version can become current")
	case b.Share != "" && b.Unshare != "":
		return invalid("share and unshare: change one editor at a time")
	case b.Content && !down:
		return invalid("content: needs gone to be true")
	case b.Keep != nil && (*b.Keep < 0 || *b.Keep > maxKeep):
		return invalid("keep: must be from 1 to %d, or 0 for the default", maxKeep)
	case strings.ContainsAny(b.File, `/\`):
		return invalid("file: must be a name without folders")
	case !isOneLine(b.Title):
		return invalid("title: must be one line of %d bytes at most", maxText)
	case !isOneLine(b.File):
		return invalid("file: must be one line of %d bytes at most", maxText)
	case !isOneLine(b.Project):
		return invalid("project: must be one line of %d bytes at most", maxText)
	case b.Label != "":
		return checkLabel(b.Label)
	}
	return nil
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

// isOneLine reports whether a text is valid as a title or a file name.
func isOneLine(text string) bool {
	return len(text) <= maxText && utf8.ValidString(text) &&
		!strings.ContainsFunc(text, unicode.IsControl)
}

// parseHosts returns custom domains in DNS form, without duplicates.
func parseHosts(given []string) ([]string, error) {
	if len(given) > maxHosts {
		return nil, invalid("hosts: a name can have %d at most", maxHosts)
	}
	var hosts []string
	for _, text := range given {
		host, ok := parse.Host(text)
		if !ok {
			return nil, invalid("%q is not a host name: write it as www.example.org", text)
		}
		if !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts, nil
}
