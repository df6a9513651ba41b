package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/textfile"
)

// quotedInYAMLError matches file content quoted in YAML parser errors. It may be part of a secret.
var quotedInYAMLError = regexp.MustCompile(`'[^']{2,}'|"[^"]{2,}"`)

// parse reads the content of a settings file. It returns an error only if the content is not one
// YAML document, or has typing or pasting mistakes. Other problems become faults.
func (l *loader) parse(path string, data []byte) error {
	err := l.decode(path, data)
	misread := slices.ContainsFunc(l.faults, func(f *Fault) bool {
		return f.Problem == notMapping || strings.HasSuffix(f.Setting, hiddenKey)
	})
	if mistakes := textfile.YAMLMistakes(data, err != nil || misread); mistakes != nil {
		l.faults = nil // they are only consequences of those mistakes
		return fmt.Errorf("read settings file %s:\n%w", path, mistakes)
	}
	return err
}

const notMapping = "must be a mapping of names to values"

func (l *loader) decode(path string, data []byte) error {
	d := yaml.NewDecoder(bytes.NewReader(data))
	var doc, second yaml.Node
	err := d.Decode(&doc)
	if errors.Is(err, io.EOF) {
		return nil
	}
	if err != nil {
		return yamlError(path, err)
	}
	if err := d.Decode(&second); err == nil {
		return fmt.Errorf("read settings file %s: has a second document at line %d, must have one", path,
			second.Line)
	} else if !errors.Is(err, io.EOF) {
		return yamlError(path, err)
	}
	if len(doc.Content) == 0 || isNull(doc.Content[0]) {
		return nil
	}
	if err := CheckNesting(&doc); err != nil {
		return fmt.Errorf("read settings file %s: %w", path, err)
	}
	f := fileReader{loader: l, file: filepath.Base(path), table: l.config.table(),
		lines: make(map[string]int)}
	f.section(doc.Content[0], "")
	return nil
}

// yamlError keeps the parser's reason and line, but no content of the file. It does not wrap the
// error, because that would expose its text again.
func yamlError(path string, err error) error {
	reason := strings.TrimPrefix(err.Error(), "yaml: ")
	return fmt.Errorf("read settings file %s: %s; check the indentation and the quotes there", path,
		quotedInYAMLError.ReplaceAllString(reason, "'...'"))
}

// fileReader walks the nodes of a settings file.
type fileReader struct {
	*loader
	file  string
	table []Setting
	lines map[string]int // line numbers of the settings read so far, by path
}

func (f *fileReader) at(n *yaml.Node) string { return fmt.Sprintf("%s line %d", f.file, n.Line) }

func (f *fileReader) fault(n *yaml.Node, path, format string, args ...any) {
	f.faults.addFrom(f.at(n), path, format, args...)
}

// section reads a mapping of settings and nested sections.
func (f *fileReader) section(n *yaml.Node, prefix string) {
	for _, p := range f.pairs(n, prefix) {
		path := prefix + p.key.Value
		row := slices.IndexFunc(f.table, func(s Setting) bool { return s.Path == path })
		switch {
		case slices.ContainsFunc(f.table, func(s Setting) bool { return s.in(path) }):
			if !isNull(p.value) {
				f.section(p.value, path+".")
			}
		case row < 0:
			f.fault(p.key, prefix+safeKey(p.key.Value), "unknown setting%s",
				didYouMean("", f.suggest(prefix, p.key.Value)))
		case f.lines[path] != 0: // as a.b and as b below a
			f.fault(p.key, path, "is set twice, first at line %d", f.lines[path])
		case path == pathIPFS:
			f.ipfs(p.value)
		default:
			f.lines[path] = p.key.Line
			f.setting(f.table[row], p.value)
		}
	}
}

// suggest guesses which setting an unknown key stands for: a sibling with a similar name, or else
// the settings of that name in other sections.
func (f *fileReader) suggest(prefix, key string) string {
	var siblings, elsewhere []string
	for _, s := range f.table {
		if rest, ok := strings.CutPrefix(s.Path, prefix); ok {
			first, _, _ := strings.Cut(rest, ".")
			siblings = append(siblings, first)
		}
		if s.Path[strings.LastIndexByte(s.Path, '.')+1:] == key {
			elsewhere = append(elsewhere, s.Path)
		}
	}
	if found := human.Closest(key, siblings); found != "" && len(elsewhere) < 2 {
		return prefix + found
	}
	return strings.Join(elsewhere, " or ")
}

type pair struct{ key, value *yaml.Node }

// pairs returns the entries of a mapping. A repeated key is a fault. prefix is the path prefix of
// its keys.
func (f *fileReader) pairs(n *yaml.Node, prefix string) []pair {
	shown := cmp.Or(strings.TrimSuffix(prefix, "."), "(the whole file)")
	if n.Kind != yaml.MappingNode {
		f.fault(n, shown, notMapping)
		return nil
	}
	lines := make(map[string]int)
	var found []pair
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		if key.Kind != yaml.ScalarNode {
			f.fault(key, shown, "has a key that is not a name")
			continue
		}
		if line, twice := lines[key.Value]; twice {
			f.fault(key, prefix+safeKey(key.Value), "is set twice, first at line %d", line)
			continue
		}
		lines[key.Value] = key.Line
		found = append(found, pair{key, value})
	}
	return found
}

// setting reads the value of one setting. After a fault the setting keeps its value.
func (f *fileReader) setting(s Setting, n *yaml.Node) {
	target := s.value()
	before := len(f.faults)
	value := reflect.Zero(target.Type())
	switch kind := target.Kind(); {
	case isNull(n) && (kind == reflect.Slice || kind == reflect.Map):
		return
	case n.Kind == yaml.SequenceNode && kind == reflect.Slice:
		for _, e := range n.Content {
			value = reflect.Append(value, reflect.ValueOf(f.scalar(e, s.Path)).Convert(target.Type().Elem()))
		}
	case n.Kind == yaml.MappingNode && target.Type() == reflect.TypeFor[map[string]Host]():
		value = reflect.ValueOf(entries(f, n, s.Path, safeHost, f.host))
	case n.Kind == yaml.MappingNode && kind == reflect.Map:
		value = reflect.ValueOf(entries(f, n, s.Path, safeKey, f.scalar))
	default: // lists and maps have a text form too
		text := f.scalar(n, s.Path)
		if len(f.faults) == before {
			f.setText(s, text, f.at(n))
		}
		return
	}
	if len(f.faults) == before {
		target.Set(value)
		f.sources[s.Path] = f.at(n)
	}
}

// scalar returns a value as it is written in the file, and adds a fault unless it is a scalar.
func (f *fileReader) scalar(n *yaml.Node, path string) string {
	switch {
	case n.Kind == yaml.AliasNode:
		f.fault(n, path, "uses a YAML alias; write the value itself")
	case n.Kind != yaml.ScalarNode:
		f.fault(n, path, "must be a single value")
	case isNull(n):
		f.fault(n, path, `has no value; write "" for an empty one`)
	}
	return n.Value
}

// entries reads a mapping whose names the user chooses. shown formats a name for messages.
func entries[V any](f *fileReader, n *yaml.Node, path string, shown func(string) string,
	read func(*yaml.Node, string) V) (m map[string]V) {
	for _, p := range f.pairs(n, path+".") {
		if m == nil {
			m = make(map[string]V)
		}
		m[p.key.Value] = read(p.value, path+"."+shown(p.key.Value))
	}
	return m
}

// ipfs reads the block of kubo's settings. Their names are checked when they are merged into a kubo
// configuration.
func (f *fileReader) ipfs(n *yaml.Node) {
	if isNull(n) {
		return
	}
	lines := make(map[string]string)
	settings, ok := f.any(n, pathIPFS, lines).(map[string]any)
	if !ok {
		if n.Kind != yaml.MappingNode && n.Kind != yaml.AliasNode {
			f.fault(n, pathIPFS, "must be a mapping of kubo's settings")
		}
		return
	}
	f.mergeIPFS(settings, func(path string) string { return sourceOf(lines, path) })
}

// any converts a node to plain values and records the line of each.
func (f *fileReader) any(n *yaml.Node, path string, lines map[string]string) any {
	lines[path] = f.at(n)
	switch n.Kind {
	case yaml.MappingNode:
		m := make(map[string]any)
		for _, p := range f.pairs(n, path+".") {
			below := path + "." + p.key.Value
			m[p.key.Value] = f.any(p.value, below, lines)
			// A nested mapping starts on the line after its name, but readers look for the name.
			lines[below] = f.at(p.key)
		}
		return m
	case yaml.SequenceNode:
		list := make([]any, 0, len(n.Content))
		for i, e := range n.Content {
			list = append(list, f.any(e, fmt.Sprintf("%s[%d]", path, i), lines))
		}
		return list
	case yaml.AliasNode:
		f.fault(n, path, "uses a YAML alias; write the value itself")
		return nil
	}
	return f.plainScalar(n, path)
}

// plainScalar returns a number, a boolean, nil or a string. Kubo has no use for YAML's dates and
// binary data.
func (f *fileReader) plainScalar(n *yaml.Node, path string) any {
	switch n.ShortTag() {
	case "!!null":
		return nil
	case "!!bool", "!!int", "!!float":
		var value any
		if err := n.Decode(&value); err != nil {
			f.fault(n, path, "has a value that does not fit its YAML tag")
			return nil
		}
		if x, ok := value.(float64); ok && (math.IsNaN(x) || math.IsInf(x, 0)) {
			f.fault(n, path, "must be a finite number")
			return nil
		}
		return value
	}
	return n.Value
}

// isNull distinguishes a missing value from an empty string.
func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }
