package pinlist

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
)

// Omissions describes the content that a list mentions, but that is not among its entries. Each
// text is empty, or a short and printable sentence to which the caller adds its remedy.
type Omissions struct {
	Pages string // the list has other pages
	CIDs  string // some fields have further CIDs
}

// LinkedPage is the text for Omissions.Pages if the HTTP response links to a next page.
const LinkedPage = "the list may be incomplete, because its server names a next page in the " +
	"header Link"

func (n *notes) omissions() (o Omissions) {
	switch {
	case n.more != "":
		o.Pages = "the list may be incomplete, because its last page has a value in " + n.more
	case n.pages < n.totalPages:
		o.Pages = fmt.Sprintf("the list may be incomplete, because it has %d of %d pages", n.pages,
			n.totalPages)
	}
	if labels := n.further.labels(); len(labels) > 0 {
		if len(labels) > maxCIDFields {
			labels = append(labels[:maxCIDFields], "and other fields")
		}
		o.CIDs = "the CIDs in " + strings.Join(labels, ", ") + " are ignored"
	}
	return o
}

const (
	// maxCIDFields is the number of fields with further CIDs that a note names.
	maxCIDFields = 5
	// maxRemembered bounds each set of CIDs in furtherCIDs, because a list may be endless.
	maxRemembered = 1 << 15
	// idNames are fields whose values may look like CIDs, but name no further content. IPFS Cluster
	// has the index of a pin's shards in "reference".
	idNames   = peerNames + " id requestid node nodeid ipns ipnsname ipfspeerid reference"
	unlabeled = "a column without a label"
)

// furtherCIDs collects the CIDs in unread fields. It forgets a CID that is also an item, as in a
// column of previous versions. Its keys are fingerprints.
type furtherCIDs struct {
	items    map[uint64]bool
	unread   map[uint64]string // the label of a field with the CID
	overflow string            // the label of a field whose CID did not fit
}

func fingerprint(text string) uint64 {
	hash := fnv.New64a()
	hash.Write([]byte(strings.TrimSpace(text)))
	return hash.Sum64()
}

// addItem records the CID of an entry.
func (fc *furtherCIDs) addItem(text string) {
	key := fingerprint(text)
	delete(fc.unread, key)
	if len(fc.items) < maxRemembered {
		fc.items[key] = true
	}
}

// addFields records the CIDs in the unread fields of an item whose own CID is own.
func (fc *furtherCIDs) addFields(unread []field, own string) {
	for _, f := range unread {
		for _, text := range f.possibleCIDs() {
			key := fingerprint(text)
			if fc.overflow != "" || fc.items[key] || !isOtherCID(text, own) {
				continue
			}
			label := f.label
			if label != unlabeled {
				label = strconv.Quote(printable(label))
			}
			if len(fc.unread) < maxRemembered {
				fc.unread[key] = label
			} else {
				fc.overflow = label
			}
		}
	}
}

func (fc *furtherCIDs) labels() []string {
	labels := slices.Collect(maps.Values(fc.unread))
	if fc.overflow != "" {
		labels = append(labels, fc.overflow)
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}

// possibleCIDs returns the field's text, the CID of its object, or the texts of its array. It skips
// the objects in an array, in which services describe the parts of a pin.
func (f field) possibleCIDs() (texts []string) {
	switch {
	case !strings.Contains(f.text, "Qm") && !strings.Contains(f.text, "baf"): // parsing is slow
	case inWords(f.name, idNames+" "+unwantedNames):
	case f.isObject():
		for _, inner := range membersOf([]byte(f.text)) {
			if inner.label == "/" || isPin([]field{inner}) {
				texts = append(texts, inner.text)
			}
		}
	case f.isRaw:
		for _, item := range itemsOf([]byte(f.text)) {
			if item[0] == '"' {
				texts = append(texts, unquoted(item))
			}
		}
	default:
		return []string{f.text}
	}
	return texts
}

// pieceHash is the multihash in the CID of a Filecoin piece, which IPFS cannot fetch.
const pieceHash = 0x1011

// isOtherCID reports whether text is the CID of content, and has another hash than own.
func isOtherCID(text, own string) bool {
	if own != "" && strings.Contains(text, own) {
		return false
	}
	c, err := parse.CID(text)
	if err != nil || checkCID(text) != nil || c.Type() == cid.FilCommitmentUnsealed ||
		c.Prefix().MhType == pieceHash {
		return false
	}
	root, err := parse.CID(own)
	return err != nil || !bytes.Equal(c.Hash(), root.Hash())
}

// printable returns a label of the list as a short text without credentials or control characters.
func printable(label string) string {
	label = fmt.Sprintf("%.*s", keyPathBytes, label) // bounds the work for each item
	return fmt.Sprintf("%.60s", human.Visible(withoutCredentials(label)))
}
