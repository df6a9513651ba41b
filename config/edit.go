package config

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Set returns the document with the value that a setting has in from, secrets included. All other
// lines stay as they are, and comments within the old value move above it. A new setting goes to
// the end, below the comment. Set refuses a document whose layout would make it change anything
// else, such as two settings on one line.
func (d Document) Set(path string, from Config, comment string) (Document, error) {
	before, err := d.Read(nil)
	if err != nil {
		return d, err
	}
	s, err := from.setting(path)
	if err != nil {
		return d, err
	}
	value, err := Encode(s.unredacted())
	if err != nil {
		return d, fmt.Errorf("write setting %s: %w", path, err)
	}
	text, err := withValue(d.Text, path, value, comment)
	if err != nil {
		return d, fmt.Errorf("write setting %s: %w", path, err)
	}
	edited := Document{d.Name, text}
	if after, err := edited.Read(nil); err != nil || !differsOnlyIn(path, before, after, from) {
		return d, fmt.Errorf("%s: cannot be set in %s without touching other settings; give each "+
			"setting a line of its own, or set this one yourself", path, d.Name)
	}
	return edited, nil
}

// differsOnlyIn reports whether after is before, with the value of from for one setting.
func differsOnlyIn(path string, before, after, from Config) bool {
	want := before.table()
	for i, s := range after.table() {
		if s.Path != path && !equalValues(s.value(), want[i].value()) {
			return false
		}
	}
	return after.Agrees(from, path)
}

// withValue replaces or appends the lines of one setting in a valid settings file.
func withValue(text []byte, path string, value *yaml.Node, comment string) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, err
	}
	var lines []string
	for line := range strings.Lines(string(text)) {
		lines = append(lines, strings.TrimSuffix(line, "\n"))
	}
	var old pair
	if len(doc.Content) > 0 {
		old = findPair(doc.Content[0], path)
	}
	first, end, indent := len(lines), len(lines), 0
	key := &yaml.Node{Kind: yaml.ScalarNode, Value: path, HeadComment: comment}
	entry := &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{key, value}}
	if value.Kind == yaml.SequenceNode {
		value.Style = yaml.FlowStyle
	}
	switch {
	case old.key == nil && comment != "":
		lines = append(lines, "")
		first, end = len(lines), len(lines)
	case old.key == nil:
	case extendsList(old.value, value): // the old entries keep their comments
		entry = &yaml.Node{Kind: yaml.SequenceNode, Content: value.Content[len(old.value.Content):]}
		first, end, indent = lastLine(old.value), lastLine(old.value), old.value.Column-1
	default:
		first, end, indent = old.key.Line-1, lastLine(old.value), old.key.Column-1
	}
	first, end = min(first, len(lines)), min(end, len(lines)) // YAML knows more kinds of line end
	if first < end {
		key.Value, key.HeadComment = old.key.Value, commentsIn(lines[first:end], &doc)
	}
	fresh, err := render(entry, indent)
	return []byte(strings.Join(slices.Replace(lines, first, end, fresh...), "\n") + "\n"), err
}

// commentsIn returns the comments of a document that end one of these lines.
func commentsIn(lines []string, doc *yaml.Node) string {
	var kept []string
	all := commentsOf(doc)
	for _, line := range lines {
		for at := range line {
			if rest := strings.TrimSpace(line[at:]); line[at] == '#' && slices.Contains(all, rest) {
				kept = append(kept, rest)
				break
			}
		}
	}
	return strings.Join(kept, "\n")
}

// commentsOf returns each line of the comments in a node.
func commentsOf(n *yaml.Node) (all []string) {
	for line := range strings.Lines(n.HeadComment + "\n" + n.LineComment + "\n" + n.FootComment) {
		all = append(all, strings.TrimSpace(line))
	}
	for _, part := range n.Content {
		all = append(all, commentsOf(part)...)
	}
	return all
}

// findPair returns the entry of a setting, in a section or under a dotted name. Its key is nil if
// there is none.
func findPair(n *yaml.Node, path string) pair {
	for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		p := pair{n.Content[i], n.Content[i+1]}
		if p.key.Value == path {
			return p
		}
		if rest, ok := strings.CutPrefix(path, p.key.Value+"."); ok {
			if below := findPair(p.value, rest); below.key != nil {
				return below
			}
		}
	}
	return pair{}
}

// extendsList reports whether old is a list with a line for each entry, and value adds to its end.
func extendsList(old, value *yaml.Node) bool {
	return old.Kind == yaml.SequenceNode && old.Style&yaml.FlowStyle == 0 &&
		value.Kind == yaml.SequenceNode && len(value.Content) > len(old.Content) &&
		slices.EqualFunc(old.Content, value.Content[:len(old.Content)],
			func(a, b *yaml.Node) bool { return a.Value == b.Value })
}

// lastLine returns the line on which the last part of a node begins.
func lastLine(n *yaml.Node) int {
	if len(n.Content) == 0 {
		return n.Line
	}
	return lastLine(n.Content[len(n.Content)-1])
}

// render returns the lines of a node.
func render(n *yaml.Node, indent int) (lines []string, err error) {
	var text bytes.Buffer
	e := yaml.NewEncoder(&text)
	e.SetIndent(2)
	if err := e.Encode(n); err != nil {
		return nil, err
	}
	err = e.Close()
	for line := range strings.Lines(text.String()) {
		lines = append(lines, strings.Repeat(" ", indent)+strings.TrimSuffix(line, "\n"))
	}
	return lines, err
}
