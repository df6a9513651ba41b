package published

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/go-cid"

	text "github.com/underlay/underlay/internal/label"
)

// maxText is the length of a title or file name.
const maxText = 255

// checkLabel returns an error if a label is invalid.
func checkLabel(label string) error {
	if label == "" || label != text.Of(label) {
		if better := text.Of(label); better != "" {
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
		host, ok := text.Host(pasted)
		if !ok {
			return nil, invalid("%q is not a host name: write it as www.example.org", pasted)
		}
		if !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return &hosts, nil
}
