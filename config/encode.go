package config

import (
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

// Encode returns a value as YAML for a settings file. It quotes strings with non-ASCII characters
// other than letters, because [Load] may otherwise take those for pasting mistakes.
func Encode(value any) (*yaml.Node, error) {
	n := new(yaml.Node)
	if err := n.Encode(value); err != nil {
		return nil, err
	}
	quoteUnusual(n)
	return n, nil
}

func quoteUnusual(n *yaml.Node) {
	unusual := func(r rune) bool { return r > unicode.MaxASCII && !unicode.IsLetter(r) }
	if strings.ContainsFunc(n.Value, unusual) {
		n.Style = yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		quoteUnusual(child)
	}
}
