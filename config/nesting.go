package config

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/internal/parse"
)

// CheckNesting refuses a settings file that is nested too deeply, or has too long a name. The
// memory for the paths of its settings would grow with the square of its size.
func CheckNesting(doc *yaml.Node) error {
	for _, top := range doc.Content {
		if at, err := nesting(top, 0, 0); err != nil {
			return fmt.Errorf("line %d: a setting %w", at.Line, err)
		}
	}
	return nil
}

// nesting checks a node whose path has the given depth and length. It returns the faulty node.
func nesting(n *yaml.Node, depth, length int) (*yaml.Node, error) {
	if err := parse.CheckNesting(depth, length); err != nil {
		return n, err
	}
	for i, part := range n.Content {
		name := ""
		if n.Kind == yaml.MappingNode && i%2 == 1 {
			name = n.Content[i-1].Value
		}
		if at, err := nesting(part, depth+1, length+len(name)+1); err != nil {
			return at, err
		}
	}
	return nil, nil
}

// valueNesting is like nesting, for plain values. Dots in names count as levels.
func valueNesting(value any, depth, length int) error {
	if err := parse.CheckNesting(depth, length); err != nil {
		return err
	}
	switch v := value.(type) {
	case map[string]any:
		for name, part := range v {
			if err := valueNesting(part, depth+1+strings.Count(name, "."),
				length+len(name)+1); err != nil {
				return err
			}
		}
	case []any:
		for _, part := range v {
			if err := valueNesting(part, depth+1, length+1); err != nil {
				return err
			}
		}
	}
	return nil
}
