package config

import (
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"

	kubo "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/internal/weburl"
)

// KuboSettings are nested kubo settings under kubo's names. Keys and tokens among them print
// redacted. Convert it to map[string]any to read the values.
type KuboSettings map[string]any

// Format prints the settings as JSON, secrets redacted, for every verb.
func (s KuboSettings) Format(f fmt.State, _ rune) {
	text, err := s.MarshalJSON()
	if err != nil {
		text = []byte("(settings that JSON cannot express)")
	}
	_, _ = f.Write(text)
}

// MarshalJSON returns the settings as JSON, secrets redacted.
func (s KuboSettings) MarshalJSON() ([]byte, error) {
	return json.Marshal(redactValue("", map[string]any(s)))
}

// MarshalYAML returns the settings with secrets redacted.
func (s KuboSettings) MarshalYAML() (any, error) { return redactValue("", map[string]any(s)), nil }

func redactValue(key string, value any) any {
	if holdsSecret(key) && value != nil && value != "" {
		return redacted
	}
	switch v := value.(type) {
	case string:
		if strings.Contains(v, "://") {
			return weburl.URL(v).String()
		}
	case map[string]any:
		m := make(map[string]any, len(v))
		for k, e := range v {
			m[k] = redactValue(k, e)
		}
		return m
	case []any:
		list := make([]any, len(v))
		for i, e := range v {
			list[i] = redactValue("", e)
		}
		return list
	}
	return value
}

// holdsSecret reports whether a key may hold a secret. It ignores case, so that mistyped settings
// are redacted too.
func holdsSecret(key string) bool {
	name := strings.ToLower(key[strings.LastIndexByte(key, '.')+1:])
	return name == "key" || name == "privkey" || strings.Contains(name, "secret") ||
		strings.Contains(name, "token") || strings.Contains(name, "password")
}

// setIPFSJSON sets kubo settings from a JSON object. An empty string is an empty object.
func (l *loader) setIPFSJSON(text, source string) {
	if strings.TrimSpace(text) == "" {
		return
	}
	value, ok := parseJSON(text)
	settings, isObject := value.(map[string]any)
	if !ok || !isObject {
		l.faults.addFrom(source, pathIPFS,
			`must be a JSON object, for example {"Pubsub":{"Enabled":true}}`)
		return
	}
	l.mergeIPFS(settings, func(string) string { return source })
}

// setIPFSFlags sets kubo settings from name=value. The value is JSON, or else a plain string.
func (l *loader) setIPFSFlags(given []string, source string) {
	for _, text := range given {
		name, raw, ok := strings.Cut(text, "=")
		name = strings.TrimSpace(name)
		if !ok || name == "" {
			l.faults.addFrom(source, pathIPFS, "must be name=value, for example Pubsub.Enabled=true")
			continue
		}
		value, ok := parseJSON(raw)
		if !ok {
			value = raw
		}
		l.mergeIPFS(map[string]any{name: value}, func(string) string { return source })
	}
}

// parseJSON reads exactly one JSON value. Whole numbers stay integers, because a float64 would
// round large ones.
func parseJSON(text string) (value any, ok bool) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		return nil, false
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, false
	}
	return plainNumbers(value), true
}

// plainNumbers replaces json.Number, which YAML would write as text.
func plainNumbers(value any) any {
	switch v := value.(type) {
	case json.Number:
		if n, err := v.Int64(); err == nil {
			return n
		}
		if n, err := strconv.ParseUint(v.String(), 10, 64); err == nil {
			return n
		}
		// A number out of range becomes infinite, which the merge refuses.
		x, _ := v.Float64()
		return x
	case map[string]any:
		for k, e := range v {
			v[k] = plainNumbers(e)
		}
	case []any:
		for i, e := range v {
			v[i] = plainNumbers(e)
		}
	}
	return value
}

// expandDotted nests the dotted keys of the top level: "Pubsub.Enabled" becomes Enabled in Pubsub.
// Keys further down may be host names, so their dots stay. A setting in both forms is a fault.
func expandDotted(settings map[string]any) (map[string]any, faults) {
	nested := make(map[string]any)
	var fs faults
	for _, key := range sortedKeys(settings) {
		path := splitPath(key)
		value := settings[key]
		for i := len(path) - 1; i > 0; i-- {
			value = map[string]any{path[i]: value}
		}
		for _, twice := range overlay(nested, map[string]any{path[0]: value}, pathIPFS) {
			fs.add(twice, "is set twice")
		}
	}
	return nested, fs
}

// overlay merges over into base. It merges maps, without aliasing those in over, and replaces all
// other values. It returns the paths of the replaced ones.
func overlay(base, over map[string]any, path string) (replaced []string) {
	for _, key := range sortedKeys(over) {
		old, exists := base[key]
		into, hadMap := old.(map[string]any)
		from, isMap := over[key].(map[string]any)
		if exists && !(hadMap && isMap) {
			replaced = append(replaced, path+"."+key)
		}
		if !isMap {
			base[key] = over[key]
			continue
		}
		if !hadMap {
			into = make(map[string]any)
			base[key] = into
		}
		replaced = append(replaced, overlay(into, from, path+"."+key)...)
	}
	return replaced
}

// splitPath splits a dotted key along kubo's structs. Everything after a map's name is a single key
// in that map, because host names have dots.
func splitPath(key string) []string {
	var path []string
	t := reflect.TypeFor[kubo.Config]()
	for rest := key; ; {
		t = deref(t)
		if t.Kind() != reflect.Struct || isLeaf(t) {
			return append(path, rest)
		}
		name, after, more := strings.Cut(rest, ".")
		if !more {
			return append(path, rest)
		}
		sf, known := t.FieldByName(name)
		if !known {
			return append(path, strings.Split(rest, ".")...)
		}
		path = append(path, name)
		rest = after
		t = sf.Type
	}
}
