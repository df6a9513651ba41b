package config

import (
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
	for _, f := range fields() {
		into, key := root, f.Path
		for name, rest, ok := strings.Cut(key, "."); ok; name, rest, ok = strings.Cut(key, ".") {
			section := strings.TrimSuffix(f.Path, "."+rest)
			if sections[section] == nil {
				sections[section] = &yaml.Node{Kind: yaml.MappingNode}
				appendPair(into, name, sectionDoc(section), sections[section])
			}
			into, key = sections[section], rest
		}
		value, err := f.node(&c)
		if err != nil {
			return fmt.Errorf("write setting %s: %w", f.Path, err)
		}
		appendPair(into, key, f.Doc, value)
	}
	e := yaml.NewEncoder(w)
	e.SetIndent(2)
	if err := e.Encode(root); err != nil {
		return fmt.Errorf("write settings: %w", err)
	}
	if err := e.Close(); err != nil {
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
	for _, f := range fields() {
		value, err := f.node(&c)
		if err != nil {
			return nil, fmt.Errorf("write setting %s: %w", f.Path, err)
		}
		value.Style = yaml.FlowStyle
		text, err := yaml.Marshal(value)
		if err != nil {
			return nil, fmt.Errorf("write setting %s: %w", f.Path, err)
		}
		all = append(all, InEffect{f.Setting, strings.TrimSpace(string(text)), c.Source(f.Path)})
	}
	return all, nil
}

func appendPair(into *yaml.Node, key, comment string, value *yaml.Node) {
	name := &yaml.Node{Kind: yaml.ScalarNode, Value: key, HeadComment: comment}
	into.Content = append(into.Content, name, value)
}

// node renders the field's value.
func (f field) node(c *Config) (*yaml.Node, error) {
	n := new(yaml.Node)
	return n, n.Encode(f.value(c).Interface())
}
