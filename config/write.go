package config

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"
)

// WriteYAML writes every setting with its current value and a comment, in the order of the struct.
// Secrets are redacted. Once those lines are removed or filled in, Load reads the same settings
// from the output.
func (c Config) WriteYAML(w io.Writer) error {
	root := &yaml.Node{Kind: yaml.MappingNode}
	sections := make(map[string]*yaml.Node)
	for _, s := range c.table() {
		into, key := root, s.Path
		for name, rest, ok := strings.Cut(key, "."); ok; name, rest, ok = strings.Cut(key, ".") {
			section := strings.TrimSuffix(s.Path, "."+rest)
			if sections[section] == nil {
				sections[section] = &yaml.Node{Kind: yaml.MappingNode}
				appendPair(into, name, sectionDoc(section), sections[section])
			}
			into, key = sections[section], rest
		}
		value, err := s.node()
		if err != nil {
			return fmt.Errorf("write setting %s: %w", s.Path, err)
		}
		appendPair(into, key, s.Doc, value)
	}
	e := yaml.NewEncoder(w)
	e.SetIndent(2)
	if err := cmp.Or(e.Encode(root), e.Close()); err != nil {
		return fmt.Errorf("write settings: %w", err)
	}
	return nil
}

// InEffect is a setting with its value as text.
type InEffect struct {
	Setting
	Value  string
	Source string // see [Config.Source]
}

// InEffect lists every setting with its value. Secrets are redacted.
func (c Config) InEffect() ([]InEffect, error) {
	var all []InEffect
	for _, s := range c.table() {
		value, err := s.node()
		if err != nil {
			return nil, fmt.Errorf("write setting %s: %w", s.Path, err)
		}
		value.Style = yaml.FlowStyle
		text, err := yaml.Marshal(value)
		if err != nil {
			return nil, fmt.Errorf("write setting %s: %w", s.Path, err)
		}
		all = append(all, InEffect{s, strings.TrimSpace(string(text)), c.Source(s.Path)})
	}
	return all, nil
}

func appendPair(into *yaml.Node, key, comment string, value *yaml.Node) {
	name := &yaml.Node{Kind: yaml.ScalarNode, Value: key, HeadComment: comment}
	into.Content = append(into.Content, name, value)
}

// node renders the field's value.
func (s Setting) node() (*yaml.Node, error) {
	n := new(yaml.Node)
	return n, n.Encode(s.value().Interface())
}
