package config

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strings"

	kuboconfig "github.com/ipfs/kubo/config"
	"go.yaml.in/yaml/v3"
)

// EnvFile is the environment variable with the path of the settings file. The command line takes
// precedence.
const EnvFile = "UNDERLAY_CONFIG"

// Paths of settings with special rules.
const (
	pathName    = "name"
	pathDataDir = "data_dir"
	pathIPFS    = "ipfs"
)

// Setting describes one setting: its names and its meaning.
type Setting struct {
	Path    string // in the file, sections joined by dots: cluster.ack_timeout
	Env     string // environment variable: UNDERLAY_CLUSTER_ACK_TIMEOUT
	Flag    string // flag without its dashes: cluster-ack-timeout
	Default string // as text; a description for name and data_dir
	Doc     string // one line
	Live    bool   // takes effect without a restart, see [Config.Reload]

	agreement agreement
	field     any           // pointer into a Config
	check     func(*faults) // validates the field's value
}

// Settings lists every setting in the order of the file.
func Settings() []Setting { return new(Config).table() }

// fixed returns a row of the table for a setting that needs a restart. valid may be nil.
func fixed[T any](field *T, path, def string, valid check[T], doc string) Setting {
	return Setting{
		Path: path, Default: def, Doc: doc, field: field,
		Env:  "UNDERLAY_" + strings.ToUpper(strings.ReplaceAll(path, ".", "_")),
		Flag: strings.ReplaceAll(strings.ReplaceAll(path, ".", "-"), "_", "-"),
		check: func(fs *faults) {
			if valid != nil {
				valid(fs, path, *field)
			}
		},
	}
}

// live returns a row of the table for a setting that takes effect in a running peer.
func live[T any](field *T, path, def string, valid check[T], doc string) Setting {
	s := fixed(field, path, def, valid, doc)
	s.Live = true
	return s
}

// in reports whether the setting is in a section, at any depth.
func (s Setting) in(section string) bool { return strings.HasPrefix(s.Path, section+".") }

// value returns the field, for reading and setting.
func (s Setting) value() reflect.Value { return reflect.ValueOf(s.field).Elem() }

// Reload returns c with the live settings of next, which is what a peer running with c uses after a
// reload. changed has the paths of the live settings that differ. waiting has the paths of the
// other settings that differ, which need a restart.
func (c Config) Reload(next Config) (now Config, changed, waiting []string) {
	now = c
	now.sources = next.sources
	// A running listener cannot turn TLS on or off, or change the source of its certificates.
	togglesTLS := c.API.HasTLS() != next.API.HasTLS() || c.API.TLSAutomatic != next.API.TLSAutomatic
	togglesCold := (c.Storage.Cold == "") != (next.Storage.Cold == "")
	wanted := next.table()
	for i, s := range now.table() {
		switch value := wanted[i].value(); {
		case equalValues(s.value(), value):
		case !s.Live, togglesTLS && strings.HasPrefix(s.Path, "api.tls_"),
			togglesCold && s.Path == "storage.cold_max":
			waiting = append(waiting, s.Path)
		default:
			s.value().Set(value)
			changed = append(changed, s.Path)
		}
	}
	return now, changed, waiting
}

// equalValues compares values. An empty list or map equals nil.
func equalValues(a, b reflect.Value) bool {
	if k := a.Kind(); (k == reflect.Slice || k == reflect.Map) && a.Len() == 0 && b.Len() == 0 {
		return true
	}
	return reflect.DeepEqual(a.Interface(), b.Interface())
}

// WriteYAML writes every setting with its current value and a comment, in table order. Secrets are
// redacted. Once those lines are removed or filled in, Load reads the same settings from the
// output.
func (c Config) WriteYAML(w io.Writer) error {
	root := &yaml.Node{Kind: yaml.MappingNode}
	sections := make(map[string]*yaml.Node)
	for _, s := range c.table() {
		into := root
		key := s.Path
		for name, rest, ok := strings.Cut(key, "."); ok; name, rest, ok = strings.Cut(key, ".") {
			section := strings.TrimSuffix(s.Path, "."+rest)
			if sections[section] == nil {
				sections[section] = &yaml.Node{Kind: yaml.MappingNode}
				appendPair(into, name, sectionDoc(section), sections[section])
			}
			into = sections[section]
			key = rest
		}
		value, err := s.node()
		if err != nil {
			return fmt.Errorf("write setting %s: %w", s.Path, err)
		}
		appendPair(into, key, s.Doc, value)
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

// WriteJSON writes the settings of WriteYAML as one JSON object, on one line.
func (c Config) WriteJSON(w io.Writer) error {
	var text bytes.Buffer
	if err := c.WriteYAML(&text); err != nil {
		return err
	}
	var settings map[string]any
	if err := yaml.Unmarshal(text.Bytes(), &settings); err != nil {
		return fmt.Errorf("convert settings to JSON: %w", err)
	}
	if err := json.NewEncoder(w).Encode(settings); err != nil {
		return fmt.Errorf("write settings: %w", err)
	}
	return nil
}

// SettingValue is a setting with its value as text.
type SettingValue struct {
	Setting
	Value  string
	Source string // see [Config.Source]
}

// Values lists every setting with its value. Secrets are redacted.
func (c Config) Values() ([]SettingValue, error) {
	var all []SettingValue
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
		all = append(all, SettingValue{s, strings.TrimSpace(string(text)), c.Source(s.Path)})
	}
	return all, nil
}

func appendPair(into *yaml.Node, key, comment string, value *yaml.Node) {
	name := &yaml.Node{Kind: yaml.ScalarNode, Value: key, HeadComment: comment}
	into.Content = append(into.Content, name, value)
}

// node renders the field's value.
func (s Setting) node() (*yaml.Node, error) { return Encode(s.fileValue()) }

// fileValue returns the field's value in the type that a file has for it.
func (s Setting) fileValue() any {
	flag, ok := s.field.(*kuboconfig.Flag)
	switch {
	case !ok:
		return s.value().Interface()
	case *flag == kuboconfig.Default:
		return ""
	}
	return *flag == kuboconfig.True
}
