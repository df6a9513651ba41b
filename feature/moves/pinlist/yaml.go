package pinlist

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// The keys in YAML whose CIDs are not pins. Older peer IDs look like CIDs.
const (
	peerNames     = "peer peers peerid peerids peering bootstrap origins delegates allocations"
	unwantedNames = "unpin unpinned remove removed deleted exclude excluded deny denylist blocklist"
)

// keyPathBytes bounds a pin name that is made of keys.
const keyPathBytes = 255

// damagedCID matches a word that was meant to be a CID, or the address of one.
var damagedCID = regexp.MustCompile(`(?:^|^ipfs://|/ipfs/)(?:Qm|baf)\w{20}`)

// resemblesPin reports whether a word must become either a pin or an error.
func resemblesPin(word string) bool {
	word = strings.TrimSuffix(word, ":")
	return locatesCAR(word) ||
		len(word) >= len("bafkqaaa") && (isContent(word) || damagedCID.MatchString(word))
}

// listsPins reports whether a line of a text begins with a pin.
func listsPins(text string) bool {
	for line := range strings.Lines(text) {
		if first, _ := cutWord(strings.TrimSpace(line)); resemblesPin(first) {
			return true
		}
	}
	return false
}

// keyIsPin reports whether a value describes the CID in its key. A key such as x.car is a name.
func (n *node) keyIsPin() bool { return !locatesCAR(n.key) && listsPins(n.key) }

// keyMeansPins reports whether the key of a value is a pin, or announces some.
func (n *node) keyMeansPins() bool {
	name := normalize(n.key)
	return n.keyIsPin() || inWords(name, cidNames) ||
		n.kind != yaml.ScalarNode && inWords(name, listNames)
}

func (n *node) isEmpty() bool { return n.text == "" && len(n.children) == 0 }

// readYAML reads the rest of a list. Invalid YAML yields no entry at all.
func (t *textReader) readYAML() error {
	linesBefore := min(t.in.number, yamlBytes)
	text, err := t.yamlText()
	if err != nil {
		return err
	}
	documents, err := parseYAML(text, linesBefore)
	if err != nil {
		return err
	}
	if err := t.refuseTitles(); err != nil {
		return err
	}
	for _, document := range documents {
		if err := t.readNode(document, ""); err != nil {
			return err
		}
	}
	return nil
}

// readNode reads the pins in a value. Those without a name get the path of their keys.
func (l *list) readNode(n *node, path string) error {
	switch n.kind {
	case yaml.ScalarNode:
		return l.readScalar(n, path)
	case yaml.MappingNode:
		return l.readMap(n.children, n.line, path)
	}
	for _, c := range n.children {
		var err error
		isEmptyGroup := slices.ContainsFunc(c.children, func(f *node) bool {
			return f.kind == yaml.SequenceNode && f.isEmpty()
		})
		if c.kind == yaml.MappingNode && !c.hasPins && !isEmptyGroup {
			err = l.refuse(c.line, errNoCID)
		} else {
			err = l.readNode(c, path)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readScalar reads a text as plain lines.
func (l *list) readScalar(n *node, path string) error {
	for line := range strings.Lines(n.text) {
		if isComment(line) {
			continue
		}
		it := l.newItem(n.line)
		it.Err = it.readHandwritten(strings.TrimSpace(line))
		it.Name = cmp.Or(it.Name, path)
		if err := l.emit(it); err != nil {
			return err
		}
	}
	return nil
}

// readMap reads the pin that a map describes, if any, and then the pins in its other values.
func (l *list) readMap(values []*node, line int, path string) error {
	if i := slices.IndexFunc(values, func(n *node) bool {
		return n.key == "pin" && slices.ContainsFunc(n.children, isCIDField)
	}); i >= 0 {
		values = slices.Concat(values[:i], values[i+1:], values[i].children) // the pinning service API
	}
	describesPin := slices.ContainsFunc(values, isCIDField)
	var record []field
	var others []*node
	below := path
	for _, n := range values {
		name := normalize(n.key)
		_, known := l.fields[name]
		if n.text != "" && !n.hasPins && inWords(name, "name title") {
			below = joinKeys(path, n.text)
		}
		if describesPin && (known || inWords(name, sizeNames)) {
			record = append(record, n.field())
		} else {
			others = append(others, n)
		}
	}
	if describesPin {
		if err := l.readFields(record, line, path); err != nil {
			return err
		}
	}
	for _, n := range others {
		if err := l.readKey(n, below); err != nil {
			return err
		}
	}
	return nil
}

// isCIDField reports whether a value makes its map a pin.
func isCIDField(n *node) bool {
	f := cell(n.key, n.text)
	if len(n.children) == 1 && n.children[0].key == "/" {
		f.text = n.children[0].text
	}
	return isPin([]field{f}) || n.isEmpty() && inWords(f.name, cidNames)
}

// readFields reads one pin. A repeated key usually means that two items have run together.
func (l *list) readFields(record []field, line int, path string) error {
	for i, f := range record {
		if slices.ContainsFunc(record[:i], func(other field) bool { return other.name == f.name }) {
			return l.refuse(line, fmt.Errorf("the item has %.40q twice; begin each item with a dash",
				f.label))
		}
	}
	it := l.newItem(line)
	it.Name = cmp.Or(it.Name, path)
	l.fields.apply(it, record)
	return l.emit(it)
}

// readKey reads a value of a map that is not the field of a pin.
func (l *list) readKey(n *node, path string) error {
	switch name := normalize(n.key); {
	case n.keyIsPin():
		values := n.children
		if n.kind != yaml.MappingNode {
			if listsPins(n.text) || len(values) > 0 {
				return l.refuse(n.line, errors.New("a CID as a key must have a name or fields as its value"))
			}
			values = []*node{{kind: yaml.ScalarNode, key: "name", text: n.text}}
		}
		return l.readMap(append(values, &node{kind: yaml.ScalarNode, key: "cid", text: n.key}), n.line,
			path)
	case n.isEmpty():
	case !n.hasPins:
		l.notes.drop(n.key)
	case inWords(name, peerNames), inWords(name, unwantedNames):
		l.notes.add("skipped the CIDs below the key " + name)
	case inWords(name, listNames), inWords(name, cidNames):
		return l.readNode(n, path)
	default:
		return l.readNode(n, joinKeys(path, n.key))
	}
	return nil
}

func joinKeys(path, key string) string {
	if path != "" {
		key = path + "/" + key
	}
	return strings.ToValidUTF8(key[:min(len(key), keyPathBytes)], "")
}
