// Package cachetag defines the tags by which a CDN finds the responses to purge. The gateway puts
// them on its responses with a [Set], and the leader purges those of [OfRule] and [OfName].
//
// A tag is the beginning of a double hash, as in denylists. All forms of a CID therefore share a
// tag, a hashed rule names its own tag, and a tag reveals no address. Two roots with the same tag
// only cause a needless purge. Tags outlive releases in caches, so they must never change.
package cachetag

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/parse"
)

// Tags for whole classes of responses.
const (
	// All is on every response.
	All = "underlay"
	// Overflow is on responses that depend on more content than their tags name, such as archives.
	Overflow = "underlay-more"
	// Named is on responses below /ipns/. They have none of the tags for hashed rules.
	Named = "underlay-named"
)

// MaxPerChange bounds the tags that one change purges. A larger change purges All, because a CDN
// limits the rate of purges.
const MaxPerChange = 1000

// tagBytes is the part of a hash that makes a tag. Cloudflare ignores case, so tags are in hex.
const tagBytes = 8

func tagOf(hash [sha256.Size]byte) string { return hex.EncodeToString(hash[:tagBytes]) }

// DoubleHashes returns the two hashes by which denylists name a path below a CID, or below a domain
// if c is undefined. The older form hashes the CID in base32, the newer its multihash in base58.
func DoubleHashes(c cid.Cid, domain, below string) (older, newer [sha256.Size]byte) {
	first, second := domain, "/ipns/"+domain
	if c.Defined() {
		first, second = cid.NewCidV1(c.Type(), c.Hash()).String(), c.Hash().B58String()
	}
	if below != "" {
		second += "/" + below
	}
	return sha256.Sum256([]byte(first + "/" + below)), sha256.Sum256([]byte(second))
}

// OfCID returns the tag of all responses whose path leads through a block.
func OfCID(c cid.Cid) string {
	_, newer := DoubleHashes(c, "", "")
	return tagOf(newer)
}

// OfName returns the tag of all responses below an IPNS key, a label or a host name.
func OfName(address string) string {
	if name, err := ipns.NameFromString(address); err == nil {
		return OfCID(name.Cid())
	}
	domain := strings.ToLower(strings.TrimSuffix(parse.Domain(address), "."))
	_, newer := DoubleHashes(cid.Undef, domain, "")
	return tagOf(newer)
}

// OfRule returns the tags of all responses that a deny rule may affect. A rule with a path gets the
// tag of its root. A rule that names no root, as denylists may have, gets All.
func OfRule(rule string) []string {
	if text, ok := strings.CutPrefix(rule, "//"); ok {
		if hash, ok := sha256In(text); ok {
			return OfHash(hash)
		}
		return []string{All}
	}
	switch parts := append(strings.SplitN(rule, "/", 4), "", ""); parts[1] {
	case "ipns":
		return []string{OfName(parts[2]), Overflow}
	case "ipfs", "ipld":
		if c, err := cid.Decode(parts[2]); err == nil {
			return []string{OfCID(c), Overflow}
		}
	}
	return []string{All}
}

// OfHash is OfRule for a SHA-256 double hash.
func OfHash(hash [sha256.Size]byte) []string { return []string{tagOf(hash), Overflow, Named} }

// sha256In parses a SHA-256 in hexadecimal digits, or as a multihash in base58.
func sha256In(text string) (hash [sha256.Size]byte, ok bool) {
	raw, err := hex.DecodeString(text)
	if err != nil || len(raw) != len(hash) {
		sum, err := multihash.FromB58String(text)
		if err != nil || sum[0] != multihash.SHA2_256 || len(sum) != 2+len(hash) {
			return hash, false
		}
		raw = sum[2:]
	}
	return [sha256.Size]byte(raw), true
}
