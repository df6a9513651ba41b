package pinlist

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// This file reads JSON with names as keys by the rules for YAML.

// reportNames are the keys below which an error or a status mentions CIDs that are not pins.
const reportNames = "error errors message detail details clusterpeers"

// parseKeyed returns a valid JSON object as YAML. It fails unless each member lists a CID, so that
// an error response never becomes a list.
func parseKeyed(raw []byte) (*node, error) {
	errLarge := fmt.Errorf("JSON with names as keys may have at most %d MiB, %d values and %d levels",
		yamlBytes>>20, yamlValues, yamlDepth)
	if len(raw) > yamlBytes || countMarks(string(raw)) > yamlValues {
		return nil, errLarge
	}
	root, err := new(expansion).expand(asYAML(raw), 0)
	if err != nil {
		return nil, errLarge
	}
	if !root.listsContent() {
		return nil, errNotKeyed
	}
	for _, n := range root.children {
		if !n.listsContent() {
			return nil, fmt.Errorf("its keys are not names of pins, because %q lists no CID",
				printable(n.key))
		}
	}
	return root, nil
}

var errNotKeyed = errors.New("no member lists a CID")

// asYAML converts valid JSON, because the YAML parser refuses some of its escapes. A link,
// {"/": CID}, becomes its CID.
func asYAML(raw []byte) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	switch raw[0] {
	case '[':
	case '{':
		n.Kind = yaml.MappingNode
	default:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: member("", raw).text}
	}
	for _, item := range itemsOf(raw) {
		n.Content = append(n.Content, asYAML(item))
	}
	if n.Kind == yaml.MappingNode && len(n.Content) == 2 && n.Content[0].Value == "/" {
		return n.Content[1]
	}
	return n
}

// listsContent reports whether the key, the text or a value below n is a CID or its address.
// A sentence with a CID does not count.
func (n *node) listsContent() bool {
	if inWords(normalize(n.key), peerNames+" "+unwantedNames+" "+reportNames) {
		return false
	}
	isAddress := func(text string) bool { return len(strings.Fields(text)) == 1 && isContent(text) }
	return isAddress(n.text) || isAddress(n.key) ||
		slices.ContainsFunc(n.children, (*node).listsContent)
}
