package denylist

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ipfs-shipyard/nopfs"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/parse"
)

const (
	maxRuleBytes   = 4 << 10
	maxReasonBytes = 1 << 10
)

// Errors returned when changing the list.
var (
	ErrInvalid  = httperr.With(http.StatusBadRequest, errors.New("invalid rule"))
	ErrNotFound = httperr.With(http.StatusNotFound, errors.New("there is no such rule"))
	ErrFull     = httperr.With(http.StatusInsufficientStorage,
		errors.New("the cluster's denylist is full; a subscribed list may be longer"))
)

// check returns a new rule in canonical form. Errors match ErrInvalid.
func check(r api.DenyRule) (api.DenyRule, error) {
	var err error
	r.Rule, err = canonical(r.Rule)
	if err != nil {
		return r, err
	}
	if err := checkNames(r.Rule); err != nil {
		return r, err
	}
	switch {
	case r.Status != 0 && r.Status != http.StatusGone &&
		r.Status != http.StatusUnavailableForLegalReasons:
		return r, fmt.Errorf("%w: status: must be 410 or 451, is %d", ErrInvalid, r.Status)
	case len(r.Reason) > maxReasonBytes || !utf8.ValidString(r.Reason):
		return r, fmt.Errorf("%w: reason: must be text of %d bytes at most", ErrInvalid, maxReasonBytes)
	}
	return r, nil
}

// webAddress matches an escape, a query or a fragment. Few file names look like that.
var webAddress = regexp.MustCompile(`%[0-9A-Fa-f]{2}|\?[^/]*=|\.\w+#`)

// checkNames refuses a path that was copied from a web address. Rules contain unescaped names, so
// such a rule would deny nothing.
func checkNames(rule string) error {
	if strings.Contains(rule, " ") || !webAddress.MatchString(rule) {
		return nil
	}
	names := rule
	if end := strings.IndexAny(rule, "?#"); end >= 0 {
		names = rule[:end]
	}
	if decoded, err := url.PathUnescape(names); err == nil {
		names = decoded
	}
	return fmt.Errorf("%w: %q is written as in a web address; deny %q, or the file's CID if that is "+
		"its real name", ErrInvalid, rule, names)
}

// idOf returns the same ID for all forms of a canonical rule.
func idOf(rule string) string {
	key := rule
	if p, err := path.NewPath(rule); err == nil && p.Namespace() == path.IPFSNamespace {
		segments := p.Segments()
		if c, err := cid.Decode(segments[1]); err == nil {
			key = "/ipfs/" + c.Hash().B58String() + "/" + strings.Join(segments[2:], "/")
		}
	}
	sum := sha256.Sum256([]byte(key))
	return hex.EncodeToString(sum[:16])
}

// canonical returns the canonical form of a rule. Besides the forms of [api.DenyRule] it accepts a
// bare CID, ipfs:// and ipns://, and a final /*, which is redundant because a denied path includes
// everything below it. Errors match ErrInvalid.
func canonical(text string) (string, error) {
	if len(text) > maxRuleBytes || !utf8.ValidString(text) ||
		strings.ContainsFunc(text, func(c rune) bool { return c < ' ' || c == 0x7f }) {
		return "", fmt.Errorf("%w: must be text of %d bytes at most, without control characters",
			ErrInvalid, maxRuleBytes)
	}
	if hash, ok := strings.CutPrefix(text, "//"); ok {
		return canonicalHash(hash)
	}
	text = strings.TrimSpace(text)
	if !strings.HasPrefix(text, "/") {
		if p, err := parse.Path(text); err == nil {
			text = p.String()
		}
	}
	for _, namespace := range []string{path.IPFSNamespace, path.IPNSNamespace} {
		if rest, ok := strings.CutPrefix(text, namespace+"://"); ok {
			text = "/" + namespace + "/" + rest
		}
	}
	if !strings.HasPrefix(text, "/") {
		text = "/ipfs/" + text
	}
	p, err := path.NewPath(strings.TrimSuffix(text, "/*"))
	if err != nil {
		return "", fmt.Errorf("%w: %q: %w", ErrInvalid, text, err)
	}
	segments := p.Segments()
	segments[1], err = canonicalRoot(segments[0], segments[1])
	if err != nil {
		return "", err
	}
	return "/" + strings.Join(segments, "/"), nil
}

func canonicalHash(text string) (string, error) {
	if raw, err := hex.DecodeString(text); err == nil && len(raw) == sha256.Size {
		return "//" + strings.ToLower(text), nil
	}
	sum, err := multihash.FromB58String(text)
	if err == nil {
		var decoded *multihash.DecodedMultihash
		decoded, err = multihash.Decode(sum)
		if err == nil && decoded.Code == multihash.IDENTITY {
			err = errors.New("an identity hash hides nothing")
		}
	}
	if err != nil {
		return "", fmt.Errorf("%w: %q is neither a SHA-256 in 64 hexadecimal digits nor a multihash in "+
			"base58: %w", ErrInvalid, text, err)
	}
	return "//" + text, nil
}

func canonicalRoot(namespace, root string) (string, error) {
	switch namespace {
	case path.IPFSNamespace:
		c, err := cid.Decode(root)
		if err != nil {
			return "", fmt.Errorf("%w: %q is not a CID: %w", ErrInvalid, root, err)
		}
		if what, ok := nopfs.SafeCids[c]; ok {
			return "", fmt.Errorf("%w: %s is the %s, which cannot be denied, because too much "+
				"content contains it", ErrInvalid,
				root, what)
		}
		return c.String(), nil
	case path.IPNSNamespace:
		if name, err := ipns.NameFromString(root); err == nil {
			return name.String(), nil
		}
		domain := strings.ToLower(strings.TrimSuffix(root, "."))
		if !strings.Contains(domain, ".") || strings.ContainsAny(domain, " *?") {
			return "", fmt.Errorf("%w: %q is neither a key nor a domain, nor the label of a published "+
				"name", ErrInvalid, root)
		}
		return domain, nil
	}
	return "", fmt.Errorf("%w: begins with /%s/, not /ipfs/ or /ipns/", ErrInvalid, namespace)
}

// rulePrefix begins the keys of the rules among the replicated values. The rule's ID follows.
const rulePrefix = space.Deny + "/rule/"

// record is the stored form of a rule.
type record struct {
	Rule   string    `json:"rule"` // canonical
	Status int       `json:"status,omitempty"`
	Reason string    `json:"reason,omitempty"`
	By     string    `json:"by"`
	At     time.Time `json:"at"`
}

func ruleTable(s records.State) records.Table[record] {
	return records.NewTable[record](s, rulePrefix)
}

func recordOf(r api.DenyRule) record {
	return record{Rule: r.Rule, Status: r.Status, Reason: r.Reason, By: r.By, At: r.At}
}

func (r record) public() api.DenyRule {
	return api.DenyRule{Rule: r.Rule, Status: r.Status, Reason: r.Reason, By: r.By, At: r.At}
}
