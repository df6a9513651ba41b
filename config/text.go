package config

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/weburl"
)

// setText sets the field in c from its text form in the environment, flags and defaults. If the
// text is invalid it returns the reason, without the text, and leaves the field unchanged.
func (f field) setText(c *Config, text string) (problem string) {
	v := f.value(c)
	switch p := v.Addr().Interface().(type) {
	case *time.Duration:
		d, err := human.ParseDuration(text)
		if err != nil {
			return err.Error()
		}
		*p = d
	case *bool:
		b, err := strconv.ParseBool(strings.TrimSpace(text))
		if err != nil {
			return "must be true or false"
		}
		*p = b
	case *int:
		n, err := strconv.Atoi(strings.TrimSpace(text))
		if err != nil && f.isSize() {
			size, err := human.ParseSize(text)
			if err != nil {
				return err.Error()
			}
			n = int(size)
		} else if err != nil {
			return "must be a whole number"
		}
		*p = n
	case *[]string:
		*p = splitList[string](text)
	case *[]weburl.URL:
		*p = splitList[weburl.URL](text)
	case *map[string]string:
		m, problem := splitMap(text)
		if problem != "" {
			return problem
		}
		*p = m
	case *map[string]Host:
		hosts, problem := splitHosts(text)
		if problem != "" {
			return problem
		}
		*p = hosts
	default:
		// A string or a Secret. A test of the table finds fields of any other kind.
		if v.Kind() != reflect.String {
			return "cannot be given as text"
		}
		v.SetString(text)
	}
	return ""
}

// isSize reports whether the field is a number of bytes.
func (f field) isSize() bool {
	return strings.HasSuffix(f.Path, "_size") || strings.HasSuffix(f.Path, "_bytes") ||
		f.Path == "gateway.min_send_rate"
}

// splitList reads a,b,c. It ignores spaces around elements, and empty elements.
func splitList[T ~string](text string) []T {
	var list []T
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part != "" {
			list = append(list, T(part))
		}
	}
	return list
}

// splitMap reads k=v,k=v.
func splitMap(text string) (m map[string]string, problem string) {
	for _, part := range splitList[string](text) {
		key, value, ok := strings.Cut(part, "=")
		key = strings.TrimSpace(key)
		if !ok || key == "" {
			return nil, "must be a list of key=value, separated by commas"
		}
		if _, twice := m[key]; twice {
			return nil, "has the key " + shownKey(key) + " twice"
		}
		if m == nil {
			m = make(map[string]string)
		}
		m[key] = strings.TrimSpace(value)
	}
	return m, ""
}

// kind returns the type of the field for the command line's help.
func (f field) kind() string {
	var c Config
	switch f.value(&c).Interface().(type) {
	case time.Duration:
		return "duration"
	case bool:
		return "bool"
	case int:
		return "int"
	case []string, []weburl.URL:
		return "a,b,..."
	case map[string]string, map[string]Host, KuboSettings:
		return "k=v,..."
	default:
		return "string"
	}
}

// hidden reports whether the field may hold a secret.
func (f field) hidden() bool {
	var c Config
	switch f.value(&c).Interface().(type) {
	case Secret, KuboSettings, weburl.URL, []weburl.URL:
		return true
	}
	return false
}

// sortedKeys returns the keys in order, so that reports and files are reproducible.
func sortedKeys[V any](m map[string]V) []string {
	return slices.Sorted(maps.Keys(m))
}
