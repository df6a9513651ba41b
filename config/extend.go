package config

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/internal/weburl"
)

// Document is the content of a settings file. Messages call it by its name.
type Document struct {
	Name string
	Text []byte
}

// Base is the settings of an installation, which an operator may extend.
type Base struct {
	Document
	// Reserved has the paths that the operator may not set, each with the reason. A path may be below
	// ipfs.
	Reserved map[string]string
	// Defaults are the paths whose value in the document the operator may replace.
	Defaults []string
}

// Extend returns the base with the operator's own settings, and checks the result like [Load]. Lists
// and maps keep the entries of the base. Any other setting of both documents is a fault, unless it
// is one of the defaults. Extend reads neither files nor the environment.
func (b Base) Extend(own Document) (Config, error) {
	all, err := loadDocument(b.Document)
	if err != nil {
		return Config{}, err
	}
	added, err := loadDocument(own)
	if err != nil {
		return Config{}, err
	}
	all.faults = append(all.faults, added.faults...)
	for _, path := range sortedKeys(b.Reserved) {
		if source := added.sources[path]; source != "" {
			all.faults.addFrom(source, path, "%s; remove it", b.Reserved[path])
		}
	}
	rows := added.config.table()
	for i, s := range all.config.table() {
		source := added.source(s.Path)
		switch {
		case source == "" || b.Reserved[s.Path] != "":
		case all.source(s.Path) == "" || slices.Contains(b.Defaults, s.Path):
			s.value().Set(rows[i].value())
		default:
			for _, path := range s.add(rows[i]) {
				all.faults.addFrom(source, path, "has another value in %s; remove one of them", b.Name)
			}
		}
	}
	maps.Copy(all.sources, added.sources)
	all.hidePastedSecrets()
	all.config.sources = all.sources
	return all.config, append(all.faults, all.config.check()...).err()
}

func loadDocument(d Document) (*loader, error) {
	l := &loader{config: Default(nil), sources: make(map[string]string)}
	return l, l.parse(d.Name, d.Text)
}

// source returns the source of a setting, or "" if it has its default.
func (l *loader) source(path string) string {
	if path == pathIPFS && len(l.config.IPFS) > 0 {
		return pathIPFS // each of its values has its own source
	}
	return l.sources[path]
}

// add adds the entries of another list or map. It returns the paths whose values disagree.
func (s Setting) add(other Setting) (conflicts []string) {
	switch have, more := s.value(), other.value(); {
	case have.Kind() == reflect.Slice:
		have.Set(reflect.AppendSlice(have, more))
	case have.Kind() == reflect.Map && have.Len() == 0:
		have.Set(more)
	case have.Kind() == reflect.Map:
		for key, value := range more.Seq2() {
			if old := have.MapIndex(key); old.IsValid() && !compatible(old.Interface(), value.Interface()) {
				conflicts = append(conflicts, s.Path+"."+safeHost(key.String()))
			} else {
				have.SetMapIndex(key, value)
			}
		}
	case !equalValues(have, more):
		conflicts = []string{s.Path}
	}
	slices.Sort(conflicts)
	return conflicts
}

// compatible reports whether a map's new entry keeps the meaning of the old one. A host may gain
// details.
func compatible(old, entry any) bool {
	if host, is := old.(Host); is {
		return host.Kind == entry.(Host).Kind
	}
	return old == entry
}

// Files returns the fields of the settings that name a file, by their paths. Empty ones are left
// out.
func (c *Config) Files() map[string]*string {
	files := make(map[string]*string)
	for _, s := range c.table() {
		name, isText := s.field.(*string)
		if isText && *name != "" &&
			(strings.HasSuffix(s.Path, "_file") || s.Path == "gateway.landing_page") {
			files[s.Path] = name
		}
	}
	return files
}

// Export returns a settings file with the settings that have a source. Unlike [Config.WriteYAML] it
// includes secrets.
func (c Config) Export() ([]byte, error) {
	root := &yaml.Node{Kind: yaml.MappingNode}
	l := loader{config: c, sources: c.sources}
	for _, s := range c.table() {
		if l.source(s.Path) == "" {
			continue
		}
		value, err := Encode(s.unredacted())
		if err != nil {
			return nil, fmt.Errorf("write setting %s: %w", s.Path, err)
		}
		appendPair(root, s.Path, "", value)
	}
	return yaml.Marshal(root)
}

// unredacted returns the value in a type that prints its secrets.
func (s Setting) unredacted() any {
	switch v := s.fileValue().(type) {
	case Secret, weburl.URL:
		return s.value().String()
	case []weburl.URL:
		texts := make([]string, len(v))
		for i, u := range v {
			texts[i] = string(u)
		}
		return texts
	case KuboSettings:
		return map[string]any(v)
	default:
		return v
	}
}
