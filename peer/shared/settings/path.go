package settings

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/parse"
)

// Path is the sequence of JSON field names that leads to a value in a tree. It is never empty.
type Path []string

// String returns the path as kubo writes it. Dots in names are ambiguous there.
func (p Path) String() string { return strings.Join(p, ".") }

func (p Path) below(name string) Path { return append(slices.Clip(p), name) }

// within reports whether other is the path itself or above it.
func (p Path) within(other Path) bool {
	return len(p) >= len(other) && slices.Equal(p[:len(other)], other)
}

// prefix begins the keys of the settings among the replicated values.
const prefix = space.Setting + "/"

// versionKey is the key of a value that every change sets. No path has this key, because there a
// percent sign begins an escape.
const versionKey = prefix + "%"

// key returns the key of the value at the path. It joins the names with slashes. Percent signs,
// slashes and characters that URLs cannot contain are escaped.
func (p Path) key() string {
	names := make([]string, len(p))
	for i, name := range p {
		names[i] = url.PathEscape(name)
	}
	return prefix + strings.Join(names, "/")
}

// parseKey is the inverse of Path.key.
func parseKey(key string) (Path, error) {
	text, ok := strings.CutPrefix(key, prefix)
	if !ok {
		return nil, fmt.Errorf("%q is not the key of a setting", key)
	}
	var p Path
	for name := range strings.SplitSeq(text, "/") {
		name, err := url.PathUnescape(name)
		if err != nil {
			return nil, fmt.Errorf("%q is not the key of a setting: %w", key, err)
		}
		p = append(p, name)
	}
	return p, nil
}

// checkNesting refuses changes whose keys would have too many levels or bytes.
func checkNesting(changes []Change) error {
	for _, c := range changes {
		length := 0
		for _, name := range c.Path {
			length += len(name) + 1
		}
		if err := parse.CheckNesting(len(c.Path), length); err != nil {
			return fmt.Errorf("a setting in %.40s %w", c.Path[0], err)
		}
	}
	return nil
}
