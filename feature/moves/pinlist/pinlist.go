// Package pinlist reads lists of pins as people, tools and services write them: JSON in any layout,
// YAML, a table with a header, or lines in the format of a known program.
//
// It reads by format, and never searches a line for something that looks like a CID. An item that
// fits no format has an error. All formats share the field names in fields.go; start there.
package pinlist

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/underlay/underlay/internal/parse"
)

// Entry is an item of a list. Its JSON is a line that Read understands.
type Entry struct {
	Number  int   `json:"-"` // line number or position, from 1; it grows with each entry
	InArray bool  `json:"-"` // Number is a position
	Err     error `json:"-"` // the item cannot be read

	Cid string `json:"cid"` // as written, but without credentials
	clusterapi.PinOptions
	Size        uint64           `json:"size,omitempty"` // an unchecked hint, in bytes; 0 if unknown
	Timestamp   time.Time        `json:"timestamp,omitzero"`
	Allocations []string         `json:"allocations,omitempty"`
	CAR         string           `json:"car,omitempty"`       // path or URL of a file with the blocks
	CARBytes    int64            `json:"car_bytes,omitempty"` // its size, in the list of an export
	Published   *Published       `json:"published,omitempty"`
	KeptBy      *RetentionReason `json:"kept_by,omitempty"`
}

// RetentionReason says why the exporting cluster kept the content of an entry.
type RetentionReason struct {
	Kind  string `json:"kind,omitempty"`  // of the resource; empty for the pin of an account
	Claim string `json:"claim,omitempty"` // the owner of the claim; empty if the resource has none
}

// Published is the name under which an entry is published.
type Published struct {
	Label string `json:"label"`
	Title string `json:"title,omitempty"`
	File  string `json:"file,omitempty"`
}

// Place says where the entry is, such as "line 3".
func (e Entry) Place() string {
	if e.InArray {
		return fmt.Sprint("item ", e.Number)
	}
	return fmt.Sprint("line ", e.Number)
}

// Root returns the CID of an entry, or its error. The CID is undefined if the entry names only a
// CAR file.
func (e Entry) Root() (cid.Cid, error) {
	if e.Err != nil || e.Cid == "" && e.CAR != "" {
		return cid.Undef, e.Err
	}
	c, err := parse.CID(e.Cid)
	switch {
	case errors.Is(err, parse.ErrNoContent): // that error suggests paths, which lists refuse
		return cid.Undef, notCID(e.Cid)
	case err != nil && isContent(e.Cid):
		return cid.Undef, fmt.Errorf("%w; list the CID alone to pin all of it, or use "+
			"\"underlay pin add PATH\"", err)
	}
	return c, err
}

// Read calls f for each entry until f fails. Entries have the default options unless they name
// their own. An invalid entry does not end the list, but a fault of the whole list may come after
// valid entries. Items that are not pins, such as deleted files, are skipped.
func Read(r io.Reader, defaults clusterapi.PinOptions, f func(Entry) error) error {
	return newList(defaults, f).read(r)
}

// ErrMorePages ends the error for a list that announces another page. Its entries are valid.
var ErrMorePages = errors.New("append the following pages until one is empty")

// ReadWithNotes is Read. Its notes tell the user about skipped items and dropped fields. After the
// last entry it returns [ErrMorePages] if the list announces another page.
func ReadWithNotes(r io.Reader, defaults clusterapi.PinOptions,
	f func(Entry) error) (notes []string, err error) {
	l := newList(defaults, f)
	err = l.read(r)
	if pages := l.notes.omissions().Pages; err == nil && pages != "" {
		err = fmt.Errorf("%s; %w", pages, ErrMorePages)
	}
	return l.notes.texts(), err
}

// ReadWithOmissions is Read for callers that keep only the content of a list, and not its options.
func ReadWithOmissions(r io.Reader, f func(Entry) error) (Omissions, error) {
	l := newList(clusterapi.PinOptions{}, f)
	err := l.read(r)
	return l.notes.omissions(), err
}

func (l *list) read(r io.Reader) error {
	in := &scanner{line: 1,
		in: bufio.NewReader(transform.NewReader(r, unicode.BOMOverride(transform.Nop)))}
	head, _ := in.in.Peek(headBytes) // a later read gets the same error again
	if err := RefusePacked(head); err != nil {
		return err
	}
	var err error
	if htmlStart.Match(head) {
		err = l.readWebPage(in)
	} else if err = l.readJSON(in); err == nil {
		err = l.readText(in.in, in.line)
	}
	if err == nil && l.items < l.total {
		err = fmt.Errorf("the list has only %d of %d pins; append its other pages", l.items, l.total)
	}
	return err
}

// list is one Read in progress.
type list struct {
	defaults   clusterapi.PinOptions
	f          func(Entry) error
	fields     fields
	notes      notes
	last       int    // the number of the latest item
	items      int    // the number of items read, skipped ones included
	total      int    // the number of items that the list declares
	onlyObject []byte // the JSON object that makes up the whole list, or nil
}

func newList(defaults clusterapi.PinOptions, f func(Entry) error) *list {
	further := furtherCIDs{items: make(map[uint64]bool), unread: make(map[uint64]string)}
	return &list{defaults: defaults, f: f, fields: newFields(), notes: notes{further: further}}
}

// item is an entry that is being read.
type item struct {
	Entry
	notes   *notes
	skip    string // why the item is not a pin
	warning string // why the item's content may be missing
}

// newItem begins the item on a line, or the next item of an array if the line is 0.
func (l *list) newItem(line int) *item {
	l.last = max(l.last+1, line)
	return &item{notes: &l.notes,
		Entry: Entry{Number: l.last, InArray: line == 0, PinOptions: l.defaults}}
}

// emit passes an item on, unless it is to be skipped.
func (l *list) emit(it *item) error {
	l.items++
	l.notes.further.addItem(it.Cid)
	if it.skip != "" {
		l.notes.count("skipped %s "+it.skip, it.Entry)
		return nil
	}
	it.Cid = withoutCredentials(it.Cid)
	if it.CAR == "" && (it.Err == nil || IsOptionError(it.Err)) {
		if err := checkCID(it.Cid); err != nil {
			it.Err = err
		}
	}
	if it.warning != "" && it.Err == nil {
		l.notes.count("the content of %s may be missing, "+it.warning, it.Entry)
	}
	return l.f(it.Entry)
}

// address matches a URL after its scheme. Its group has the host and the path.
var address = regexp.MustCompile(`://(?:[^/\s]*@)?([^?\s]*)(?:\?\S*)?`)

// withoutCredentials removes the user and the query from each URL in a text, because errors quote
// it. A gateway may have its token there.
func withoutCredentials(text string) string {
	if !strings.ContainsAny(text, "@?") { // skip the slow regular expression
		return text
	}
	return address.ReplaceAllString(text, "://$1")
}

// carCodec is the multicodec for the hash of a whole CAR file.
const carCodec = 0x0202

// checkCID refuses a text that [parse.CID] would accept, but that is not the CID of content.
func checkCID(text string) error {
	if len(strings.Fields(text)) > 1 {
		return notCID(text)
	}
	c, err := parse.CID(text)
	switch {
	case errors.Is(err, parse.ErrTooLong):
		return err
	case err != nil: // Entry.Root reports this error
	case c.Type() == cid.Libp2pKey:
		return fmt.Errorf("%s is a peer ID or an IPNS name; list the CID of the content", c)
	case c.Type() == carCodec:
		return fmt.Errorf("%s is the hash of a CAR file; list the root CID of the upload", c)
	}
	return nil
}

func isCID(text string) bool {
	_, err := parse.CID(text)
	return err == nil
}

// isContent reports whether a text is a CID, a path or the address of one.
func isContent(text string) bool {
	_, err := parse.Path(text)
	return err == nil
}

// IsCAR reports whether a name has the suffix of CAR files.
func IsCAR(name string) bool { return strings.HasSuffix(strings.ToLower(name), ".car") }

// locatesCAR reports whether a text is the path or the URL of a CAR file.
func locatesCAR(text string) bool {
	file, _, _ := strings.Cut(text, "?")
	return IsCAR(file)
}
