package config

import (
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	kubo "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/internal/human"
)

// MergeIPFS merges settings into base, in place. Names are kubo's, in kubo's casing, nested or, at
// the top level, dotted (Pubsub.Enabled). Sections and maps are merged. Lists and free-form values,
// such as Datastore.Spec, are replaced. Null empties lists and maps, and resets settings that have
// a default in kubo.
//
// The error joins a *[Fault] for each unknown name, each value of the wrong type, each setting that
// underlay manages itself, and each combination with which kubo would exit or panic at its start.
// base is then unchanged. The faults have no source yet; Load adds it.
func MergeIPFS(base *kubo.Config, settings map[string]any) error {
	merged, fs := mergeIPFS(base, settings)
	if len(fs) == 0 {
		*base = *merged
	}
	return fs.err()
}

// mergeIPFS returns a copy of base with the settings. After a fault it has as many as were valid.
func mergeIPFS(base *kubo.Config, settings map[string]any) (*kubo.Config, faults) {
	nested, fs := expandDotted(settings)
	merged, err := base.Clone()
	if err != nil {
		fs.add(pathIPFS, "copy the configuration to change: %v", err)
		return base, fs
	}
	m := merger{faults: fs}
	m.merge(reflect.ValueOf(merged).Elem(), nested, pathIPFS)
	if len(m.faults) > 0 {
		return merged, m.faults
	}
	return merged, checkKubo(merged)
}

// refusedIPFS returns why a kubo setting is refused and what to use instead, or "".
func refusedIPFS(path string) string { return noteOn(path, managed, renamed) }

// merger merges settings into kubo's configuration and collects faults.
type merger struct{ faults faults }

// merge sets dst from value. dst must be settable.
func (m *merger) merge(dst reflect.Value, value any, path string) {
	settings, isMap := value.(map[string]any)
	list, isList := value.([]any)
	switch kind := dst.Kind(); {
	case isPlaceholder(value):
		m.faults.add(path, "is a placeholder for a secret; write the secret itself")
	case isLeaf(dst.Type()), kind == reflect.Interface:
		m.decode(dst, value, path)
	case value == nil && kind == reflect.Struct: // an empty section changes nothing
	case value == nil && (kind == reflect.Pointer || kind == reflect.Map || kind == reflect.Slice):
		dst.SetZero()
	case value == nil:
		m.faults.add(path, "has no value")
	case kind == reflect.Pointer:
		if dst.IsNil() {
			dst.Set(reflect.New(dst.Type().Elem()))
		}
		m.merge(dst.Elem(), value, path)
	case kind == reflect.Struct && isMap:
		m.mergeStruct(dst, settings, path)
	case kind == reflect.Struct:
		m.faults.add(path, "must be a mapping of settings, not %s", kindOf(value))
	case kind == reflect.Map && isMap:
		m.mergeMap(dst, settings, path)
	case kind == reflect.Map:
		m.faults.add(path, "must be a mapping of names to values, not %s", kindOf(value))
	case kind == reflect.Slice && isList:
		dst.Set(reflect.MakeSlice(dst.Type(), len(list), len(list)))
		for i, e := range list {
			m.merge(dst.Index(i), e, fmt.Sprintf("%s[%d]", path, i))
		}
	case kind == reflect.Slice:
		m.faults.add(path, "must be a list, not %s", kindOf(value))
	default:
		m.decode(dst, value, path)
	}
}

func (m *merger) mergeStruct(dst reflect.Value, settings map[string]any, path string) {
	for _, key := range sortedKeys(settings) {
		below := path + "." + safeKey(key)
		if why := refusedIPFS(below); why != "" {
			m.faults.add(below, "%s", why)
			continue
		}
		if m.checkField(dst.Type(), key, path) {
			m.merge(dst.FieldByName(key), settings[key], below)
		}
	}
}

// checkField reports whether t has the field. If not, it adds a fault.
func (m *merger) checkField(t reflect.Type, key, path string) bool {
	var names []string
	for _, sf := range reflect.VisibleFields(t) {
		if sf.IsExported() && !sf.Anonymous {
			names = append(names, sf.Name)
			if sf.Name == key {
				return true
			}
		}
	}
	m.faults.add(path+"."+safeKey(key), "unknown setting of kubo%s",
		didYouMean(path+".", human.Closest(key, names)))
	return false
}

func (m *merger) mergeMap(dst reflect.Value, settings map[string]any, path string) {
	elem := dst.Type().Elem()
	if elem.Kind() == reflect.Interface {
		dst.SetZero()
		m.decode(dst, settings, path)
		return
	}
	if dst.IsNil() {
		dst.Set(reflect.MakeMap(dst.Type()))
	}
	for _, key := range sortedKeys(settings) {
		k := reflect.ValueOf(key).Convert(dst.Type().Key())
		entry := reflect.New(elem).Elem()
		if have := dst.MapIndex(k); have.IsValid() {
			entry.Set(have)
		}
		m.merge(entry, settings[key], path+"."+key)
		dst.SetMapIndex(k, entry)
	}
}

// decode sets a value that kubo decodes from JSON itself.
func (m *merger) decode(dst reflect.Value, value any, path string) {
	before := len(m.faults)
	m.checkNames(dst.Type(), value, path)
	if len(m.faults) > before {
		return
	}
	data, err := json.Marshal(value)
	if err != nil {
		m.faults.add(path, "cannot be expressed as JSON")
		return
	}
	if err := json.Unmarshal(data, dst.Addr().Interface()); err != nil {
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			m.faults.add(path, "must be %s, not %s", describeType(wrong.Type), jsonKind(wrong.Value))
			return
		}
		switch dst.Type() {
		case reflect.TypeFor[kubo.Flag]():
			err = errors.New("must be true or false")
		case reflect.TypeFor[kubo.OptionalBytes]():
			err = errors.New("must be " + wantSize)
		}
		m.faults.add(path, "%v", err)
		return
	}
	if router, ok := dst.Addr().Interface().(*kubo.RouterParser); ok {
		// The parameters of a router depend on its type, which is known only now.
		settings, _ := value.(map[string]any)
		m.checkNames(reflect.TypeOf(router.Parameters), settings["Parameters"], path+".Parameters")
	}
}

// checkNames refuses names that encoding/json would ignore or accept in another casing.
func (m *merger) checkNames(t reflect.Type, value any, path string) {
	if t == nil {
		return
	}
	t = deref(t)
	switch v := value.(type) {
	case map[string]any:
		for _, key := range sortedKeys(v) {
			switch {
			case t.Kind() == reflect.Struct:
				if m.checkField(t, key, path) {
					sf, _ := t.FieldByName(key)
					m.checkNames(sf.Type, v[key], path+"."+key)
				}
			case t.Kind() == reflect.Map:
				m.checkNames(t.Elem(), v[key], path+"."+key)
			}
		}
	case []any:
		if t.Kind() == reflect.Slice {
			for i, e := range v {
				m.checkNames(t.Elem(), e, fmt.Sprintf("%s[%d]", path, i))
			}
		}
	case string:
		if isPlaceholder(v) {
			m.faults.add(path, "is a placeholder for a secret; write the secret itself")
		}
	}
}

// isLeaf reports whether kubo decodes the type as one value.
func isLeaf(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		return false
	}
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Unmarshaler]()) ||
		p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

func deref(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// kindOf describes a value without showing it.
func kindOf(value any) string {
	if kind := reflect.TypeOf(value); !kind.ConvertibleTo(reflect.TypeFor[float64]()) {
		return describeType(kind)
	}
	return "a number"
}

// jsonKind translates an encoding/json type name into the wording of kindOf. It drops the numeric
// value that may follow the name.
func jsonKind(description string) string {
	word, _, _ := strings.Cut(description, " ")
	return cmp.Or(map[string]string{"string": "text", "array": "a list", "object": "a mapping",
		"bool": "true or false"}[word], "a "+word)
}

// describeType describes the values of a type.
func describeType(t reflect.Type) string {
	switch kind := t.Kind(); {
	case kind == reflect.String:
		return "text"
	case kind == reflect.Bool:
		return "true or false"
	case strings.HasPrefix(kind.String(), "int"), strings.HasPrefix(kind.String(), "uint"):
		return "a whole number"
	case kind == reflect.Slice:
		return "a list"
	case kind == reflect.Map, kind == reflect.Struct:
		return "a mapping"
	}
	return "of type " + t.String()
}
