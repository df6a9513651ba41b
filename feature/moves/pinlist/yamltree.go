package pinlist

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// yamlDepth bounds the nesting of YAML. It also ends an alias that contains itself.
const yamlDepth = 32

// node is a value in YAML, with its aliases and merge keys expanded.
type node struct {
	kind     yaml.Kind
	hasPins  bool // its key, its text or a value below it resembles a pin
	line     int
	key      string // in a map
	text     string // of a scalar; empty for null
	children []*node
}

// parseYAML returns the documents in a text, which follows some lines of its list.
func parseYAML(text string, linesBefore int) (documents []*node, err error) {
	decoder := yaml.NewDecoder(strings.NewReader(strings.Repeat("\n", linesBefore) + text))
	var e expansion
	for {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, fmt.Errorf("the list begins as YAML, but is invalid: %.200w", err)
		}
		root, err := e.expand(document.Content[0], 0)
		if err != nil {
			return nil, err
		}
		documents = append(documents, root)
	}
}

// expansion counts the expanded size of a list, so that aliases cannot multiply it.
type expansion struct{ values, bytes int }

func (e *expansion) expand(from *yaml.Node, depth int) (*node, error) {
	line := from.Line
	if from.Kind == yaml.AliasNode {
		from = from.Alias
	}
	e.values++
	e.bytes += len(from.Value)
	switch {
	case depth > yamlDepth:
		return nil, fmt.Errorf("the YAML in line %d is nested more than %d levels deep", line, yamlDepth)
	case e.values > yamlValues || e.bytes > yamlBytes:
		return nil, errLargeYAML
	case len(from.Value) > lineBytes:
		return nil, fmt.Errorf("the text in line %d is longer than %d KiB", line, lineBytes>>10)
	}
	n := &node{kind: from.Kind, line: line}
	if from.Tag != "!!null" || from.Style != 0 {
		n.text = from.Value
	}
	for rest := from.Content; len(rest) > 0; rest = rest[1:] {
		var key yaml.Node
		if n.kind == yaml.MappingNode {
			if key, rest = *rest[0], rest[1:]; key.Kind != yaml.ScalarNode {
				return nil, fmt.Errorf("the key in line %d must be a text", key.Line)
			}
			e.bytes += len(key.Value)
		}
		child, err := e.expand(rest[0], depth+1)
		if err != nil {
			return nil, err
		}
		child.key = key.Value
		child.hasPins = child.hasPins || child.keyMeansPins()
		n.hasPins = n.hasPins || child.hasPins
		n.children = append(n.children, child)
	}
	n.hasPins = n.hasPins || listsPins(n.text)
	n.merge()
	return n, nil
}

// merge replaces the key << of a map with the fields that the map does not have itself.
func (n *node) merge() {
	i := slices.IndexFunc(n.children, func(c *node) bool { return c.key == "<<" })
	if i < 0 {
		return
	}
	sources := []*node{n.children[i]}
	if sources[0].kind == yaml.SequenceNode {
		sources = sources[0].children
	}
	if slices.ContainsFunc(sources, func(s *node) bool { return s.kind != yaml.MappingNode }) {
		return
	}
	n.children = slices.Delete(n.children, i, i+1)
	taken := make(map[string]bool)
	for _, source := range append([]*node{n}, sources...) {
		for _, c := range source.children {
			if source != n && !taken[c.key] {
				n.children = append(n.children, c)
			}
			taken[c.key] = true
		}
	}
}

// field returns a value of a map as the same field in JSON would be.
func (n *node) field() field {
	if n.kind == yaml.ScalarNode {
		return cell(n.key, n.text)
	}
	raw, _ := json.Marshal(n.plain()) // texts, slices and maps always have an encoding
	return member(n.key, raw)
}

// plain returns a value as texts in slices and maps.
func (n *node) plain() any {
	switch n.kind {
	case yaml.SequenceNode:
		items := make([]any, len(n.children))
		for i, c := range n.children {
			items[i] = c.plain()
		}
		return items
	case yaml.MappingNode:
		members := make(map[string]any)
		for _, c := range n.children {
			members[c.key] = c.plain()
		}
		return members
	}
	return n.text
}
