package pinlist

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// fieldRule maps a JSON field or a table column to one property of a pin.
type fieldRule struct {
	// names are normalized field names. If an item has several, the first with a value counts.
	names string
	set   func(*item, field) error
}

const (
	// cidNames always hold a CID. The fields in looseCIDNames may hold other hashes and addresses.
	cidNames      = "cid ipfscid ipfspinhash ipfshash rootcid contentid"
	looseCIDNames = "root hash url uri ipfsurl gatewayurl link"
	carName       = "car"
	linkNames     = "cid rootcid root hash link pinupdate"
)

// fieldRules is the table of field names, in the order in which they apply.
func fieldRules() []fieldRule {
	return []fieldRule{
		{cidNames + " " + looseCIDNames, setCID},
		{"name filename pinname metadataname title key", setName},
		{"dateunpinned unpinnedat deletedat deleted isdeleted", setDeleted},
		{"status state", setStatus},
		{"peermap", setPeerStatuses},
		{"maxdepth", setDepth},
		{"mode", setMode},
		{"type", setType},
		{"copies replication replicationfactor", setCopies},
		{"replicationfactormin", number(func(it *item, n int) { it.ReplicationFactorMin = n })},
		{"replicationfactormax", number(func(it *item, n int) { it.ReplicationFactorMax = n })},
		{"expireat expiresat expires expiry", setExpiry},
		{"timestamp datepinned timepinned created createdat insertedat added date", setTimestamp},
		{"metadata", setMetadata},
		{"meta", setMetadata},
		{"keyvalues metadatakeyvalues", setMetadata},
		{"origins", ids(func(it *item) any { return &it.Origins })},
		{"allocations", ids(func(it *item) any { return &it.Allocations })},
		{"userallocations", ids(func(it *item) any { return &it.UserAllocations })},
		{"pinupdate", setUpdate},
		{"shardsize", number(func(it *item, n int) { it.ShardSize = uint64(max(n, 0)) })},
		{carName, func(it *item, f field) error { return f.textTo(&it.CAR) }},
		{"carbytes", number(func(it *item, n int) { it.CARBytes = int64(n) })},
		{"published", func(it *item, f field) error { return f.objectTo(&it.Published) }},
		{"keptby", func(it *item, f field) error { return f.objectTo(&it.KeptBy) }},
	}
}

// normalize returns a label in lower case, with only its letters and digits.
func normalize(label string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, label)
}

// inWords reports whether a word is one of the words in a text.
func inWords(word, words string) bool {
	for w := range strings.FieldsSeq(words) {
		if w == word {
			return true
		}
	}
	return false
}

// field is a member of an object, or a cell under its column's label.
type field struct {
	label string // as written
	name  string // in normal form
	text  string // a string without its quotes, or else JSON; empty for null
	isRaw bool   // text is a JSON object or array
}

func cell(label, text string) field {
	return field{label: label, name: normalize(label), text: text}
}

// member returns a field for valid JSON. A link, {"/": CID}, becomes its CID.
func member(label string, raw json.RawMessage) field {
	f := field{label: label, name: normalize(label)}
	switch raw[0] {
	case 'n':
	case '"':
		f.text = unquoted(raw)
	case '{', '[':
		var link map[string]string
		if len(bytes.TrimSpace(raw[1:len(raw)-1])) == 0 {
			f.text = string([]byte{raw[0], raw[len(raw)-1]})
		} else if inWords(f.name, linkNames) && json.Unmarshal(raw, &link) == nil && link["/"] != "" {
			f.text = link["/"]
			return f
		} else {
			f.text = string(raw)
		}
		f.isRaw = true
	default:
		f.text = string(raw)
	}
	return f
}

func (f field) isEmpty() bool {
	return strings.TrimSpace(f.text) == "" || f.isRaw && len(f.text) == len("{}")
}

func (f field) isObject() bool { return f.isRaw && f.text[0] == '{' }

// word returns the text of a field for comparison with keywords.
func (f field) word() string { return strings.ToLower(strings.TrimSpace(f.text)) }

// integerText returns a field's text without the ".0" that spreadsheets add to a whole number.
func (f field) integerText() string { return strings.TrimSuffix(f.word(), ".0") }

func (f field) textTo(to *string) error {
	if f.isRaw {
		return fmt.Errorf("%s must be a text in quotes", f.label)
	}
	*to = f.text
	return nil
}

func (f field) objectTo(to any) error {
	if !f.isObject() {
		return errDropped
	}
	return f.decode(to)
}

func (f field) decode(to any) error {
	if err := json.Unmarshal([]byte(f.text), to); err != nil {
		return explainValue(f.label, err)
	}
	return nil
}

// errDropped is the result of a fieldRule that does not fit the value of a field.
var errDropped = errors.New("the field is dropped")

// fields maps each normalized field name to its rule.
type fields map[string]rankedRule

type rankedRule struct {
	fieldRule
	row, rank int // the index of the rule in fieldRules, and of the name among all names
}

func newFields() fields {
	all := make(fields)
	for row, m := range fieldRules() {
		for name := range strings.FieldsSeq(m.names) {
			all[name] = rankedRule{m, row, len(all)}
		}
	}
	return all
}

// apply sets an item from its fields, and notes those that it drops. It reorders record.
func (all fields) apply(it *item, record []field) {
	dropped := make([]field, 0, 8) // stays on the stack for most items
	record = slices.DeleteFunc(record, func(f field) bool {
		_, known := all[f.name]
		if !known && !f.isEmpty() {
			it.Size = max(it.Size, f.sizeHint())
			dropped = append(dropped, f)
		}
		return !known || f.isEmpty()
	})
	slices.SortStableFunc(record, func(a, b field) int { return all[a.name].rank - all[b.name].rank })
	taken, takenRow := field{}, -1
	for _, f := range record {
		m := all[f.name]
		if m.row == takenRow {
			if f.text != taken.text {
				dropped = append(dropped, f)
			}
			continue
		}
		err := m.set(it, f)
		if errors.Is(err, errDropped) {
			dropped = append(dropped, f)
			continue
		}
		taken, takenRow = f, m.row
		if err != nil && it.Err == nil {
			it.Err = optionError{err}
		}
	}
	for _, f := range dropped {
		it.notes.drop(f.label)
	}
	if it.skip == "" {
		it.notes.further.addFields(dropped, it.Cid)
	}
	if it.Cid == "" && it.CAR == "" {
		it.Err = errNoCID
	}
}

// isPin reports whether the members of an object describe one pin.
func isPin(record []field) bool {
	return slices.ContainsFunc(record, func(f field) bool {
		if f.isEmpty() || f.isRaw {
			return false
		}
		return f.name == carName || inWords(f.name, cidNames) ||
			inWords(f.name, looseCIDNames) && (isContent(f.text) || locatesCAR(f.text))
	})
}
