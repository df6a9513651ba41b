package config

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/weburl"
)

// setText sets the field from its text form in the environment, flags and defaults. If the
// text is invalid it returns the reason, without the text, and leaves the field unchanged.
func (s Setting) setText(text string) (problem string) {
	switch p := s.field.(type) {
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
	case *kuboconfig.Flag:
		return setOptional(p, strings.TrimSpace(text))
	case *int:
		n, err := strconv.Atoi(strings.TrimSpace(text))
		if err != nil && s.isSize() {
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
		m, problem := splitMap(text, func(value string) string { return value })
		if problem != "" {
			return problem
		}
		*p = m
	case *map[string]Host:
		hosts, problem := splitMap(text, func(kind string) Host { return Host{Kind: kind} })
		if problem != "" {
			return problem
		}
		*p = hosts
	default:
		// A string or a Secret. A test catches table fields of any other kind.
		if s.value().Kind() != reflect.String {
			return "cannot be given as text"
		}
		s.value().SetString(text)
	}
	return ""
}

// setOptional is setText for a boolean that is unset if its text is empty.
func setOptional(p *kuboconfig.Flag, text string) (problem string) {
	switch b, err := strconv.ParseBool(text); {
	case text == "":
		*p = kuboconfig.Default
	case err != nil:
		return "must be true, false or empty"
	case b:
		*p = kuboconfig.True
	default:
		*p = kuboconfig.False
	}
	return ""
}

// isSize reports whether the field is a number of bytes.
func (s Setting) isSize() bool {
	return strings.HasSuffix(s.Path, "_size") || strings.HasSuffix(s.Path, "_bytes") ||
		s.Path == "gateway.min_send_rate"
}

// splitList reads a,b,c. It ignores spaces around elements, and empty elements.
func splitList[T ~string](text string) []T {
	var list []T
	for part := range strings.SplitSeq(text, ",") {
		part = strings.TrimSpace(part)
		if part != "" {
			list = append(list, T(part))
		}
	}
	return list
}

// splitMap reads k=v,k=v.
func splitMap[V any](text string, valueOf func(string) V) (m map[string]V, problem string) {
	for _, part := range splitList[string](text) {
		key, value, ok := strings.Cut(part, "=")
		key = strings.TrimSpace(key)
		if !ok || key == "" {
			return nil, "must be a list of key=value, separated by commas"
		}
		if _, twice := m[key]; twice {
			return nil, "has the key " + safeKey(key) + " twice"
		}
		if m == nil {
			m = make(map[string]V)
		}
		m[key] = valueOf(strings.TrimSpace(value))
	}
	return m, ""
}

// sortedKeys returns the keys in order, so that reports and files are reproducible.
func sortedKeys[V any](m map[string]V) []string {
	return slices.Sorted(maps.Keys(m))
}

// Space is an amount of disk space: a number of bytes or a share of the volume.
type Space struct {
	Bytes int64
	Share float64 // 0.9 for 90%; 0: use Bytes
}

// ParseSpace reads a size with its unit, such as 200GB or 1.5 TiB, or a share such as 90%.
func ParseSpace(text string) (Space, error) {
	share, isShare := strings.CutSuffix(strings.TrimSpace(text), "%")
	if isShare {
		n, err := strconv.ParseFloat(strings.TrimSpace(share), 64)
		if err != nil || !(n > 0 && n <= 100) {
			return Space{}, fmt.Errorf("must be more than 0%% and at most 100%%, is %q", text)
		}
		return Space{Share: n / 100}, nil
	}
	n, err := human.ParseSize(text)
	// 90 without a unit is probably a share
	if err != nil || n == 0 || strings.Trim(text, "0123456789. ") == "" {
		return Space{}, fmt.Errorf("must be a size such as 200GB or a share such as 90%%, is %q", text)
	}
	return Space{Bytes: int64(n)}, nil
}
