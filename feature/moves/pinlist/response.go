package pinlist

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The members of a response that tell about its other pages.
const (
	totalNames = "count total totalcount totalfiles totalitems"
	moreNames  = "nextpagetoken nexttoken nextcursor nextpage next cursor hasmore"
	// Only the notes depend on these names. Unlike moreNames, they do not end the search for pins.
	moreFlagNames  = "hasmore hasnext hasnextpage istruncated"
	nextURLNames   = "nexturl nextpageurl nextlink"
	pageCountNames = "totalpages pagecount lastpage"
)

// response describes an object that is not a pin itself, such as one page of a service's listing.
type response struct {
	found      []field // members with pins, at any level; their labels are paths
	unread     []field // the other members
	total      int
	totalPages int
	more       string // the label of a member that announces another page
	isLast     bool   // a flag says that no page follows, even if the object has a cursor
	isBlank    bool   // the object has an empty list
	isOther    bool   // the object has unrecognized content
}

// readResponse reads the one member of an object that has pins.
func (l *list) readResponse(record []field, line, level int) error {
	var r response
	r.search(record, "", level)
	if len(r.found) > 1 || len(r.found) == 0 && (r.isOther || !r.isBlank) {
		return l.readKeyed(r, record, line, level)
	}
	l.countPage(r)
	l.notes.further.addFields(r.unread, "")
	if len(r.found) == 0 {
		l.notes.more, l.notes.totalPages = "", 0
		return nil
	}
	pins := r.found[0]
	if pins.name != keysName || !pins.isObject() {
		return l.readValue([]byte(pins.text), 0, level+1)
	}
	for _, key := range membersOf([]byte(pins.text)) {
		record := []field{cell("cid", key.label)}
		if key.isObject() {
			record = append(record, membersOf([]byte(key.text))...)
		}
		if err := l.readRecord(record, 0); err != nil {
			return err
		}
	}
	return nil
}

// readKeyed reads an object that has no single member with pins. Its keys can be names only if it
// is the whole list; among other items, it is a mistyped pin.
func (l *list) readKeyed(r response, record []field, line, level int) error {
	var hint string
	if level == 0 && l.onlyObject != nil {
		root, err := parseKeyed(l.onlyObject)
		if err == nil {
			if len(record) == 1 { // a wrapper; below several names, a count describes one pin
				l.countPage(r)
			}
			return l.readNode(root, "")
		}
		if !errors.Is(err, errNotKeyed) {
			hint = "; " + err.Error()
		}
	}
	if len(r.found) > 1 {
		return fmt.Errorf("the JSON has CIDs in both %.60s and %.60s%s; keep only the pins, for "+
			"example with jq .%.60[1]s", r.found[0].label, r.found[1].label, hint)
	}
	return l.refuse(line, fmt.Errorf("the object has no field cid, and no list of objects with "+
		"one%s; its fields are: %.100s", hint, labelsOf(record)))
}

// countPage records a response, and its signs of other pages.
func (l *list) countPage(r response) {
	l.total = max(l.total, r.total)
	l.notes.pages++
	l.notes.more, l.notes.totalPages = r.more, r.totalPages
	if r.isLast {
		l.notes.more = ""
	}
}

// readPaging reads a member that may tell about other pages.
func (r *response) readPaging(f field) {
	switch {
	case inWords(f.name, pageCountNames):
		r.totalPages, _ = strconv.Atoi(f.word()) // anything else is no total
	case inWords(f.name, moreFlagNames) && f.word() == "false":
		r.isLast = true
	case !inWords(f.name, moreNames+" "+moreFlagNames+" "+nextURLNames):
	case !f.isEmpty() && !inWords(f.word(), "false 0"):
		r.more = printable(f.label)
	}
}

// keysName is the object in which kubo lists pins by CID. Other such objects have peer IDs as keys.
const keysName = "keys"

func (r *response) search(record []field, path string, level int) {
	for _, f := range record {
		f.label = path + f.label
		r.readPaging(f)
		switch {
		case inWords(f.name, totalNames) && !f.isRaw:
			n, _ := strconv.Atoi(f.word()) // anything else is no total
			r.total = max(r.total, n)
		case inWords(f.name, moreNames):
		case f.isEmpty():
			r.isBlank = r.isBlank || f.isRaw || inWords(f.name, "files rows results")
		case !f.isRaw:
			_, notNumber := strconv.Atoi(f.text)
			r.isOther = r.isOther || notNumber != nil && f.text != "true"
			r.unread = append(r.unread, f)
		case level >= maxLevels:
			r.isOther = true
		case f.isObject():
			inner := membersOf([]byte(f.text))
			if f.name == keysName || isPin(flattened(inner)) {
				r.found = append(r.found, f)
			} else {
				r.search(inner, fmt.Sprintf("%.*s.", keyPathBytes, f.label), level+1)
			}
		case hasPins(f):
			r.found = append(r.found, f)
		default:
			r.isOther = true
			r.unread = append(r.unread, f)
		}
	}
}

// listNames are the names of arrays whose items must all be pins.
const listNames = "pins cids"

// hasPins reports whether an array has pins. Bare strings count only under a name that says so,
// because older peer IDs look like CIDs.
func hasPins(array field) bool {
	return inWords(array.name, listNames) ||
		slices.ContainsFunc(itemsOf([]byte(array.text)), func(item json.RawMessage) bool {
			return item[0] == '{' && isPin(flattened(membersOf(item)))
		})
}

func labelsOf(record []field) string {
	var labels []string
	for _, f := range record {
		labels = append(labels, f.label)
	}
	return strings.Join(labels, ", ")
}
