package fault

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/textfile"
)

// CheckURL refuses ambiguous URLs: an invalid query, which Go would ignore, text that is not UTF-8,
// and repeated parameters, of which Go would use only the first. Parameters in repeatable may occur
// several times.
func CheckURL(r *http.Request, repeatable ...string) error {
	if !utf8.ValidString(r.URL.Path) {
		return Errorf(http.StatusBadRequest, "path %q is not UTF-8", r.URL.Path)
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return Errorf(http.StatusBadRequest, "query invalid: %w", err)
	}
	for name, values := range query {
		if len(values) > 1 && !slices.Contains(repeatable, name) {
			return Errorf(http.StatusBadRequest, "parameter %s invalid: it is given %d times", name,
				len(values))
		}
		for _, value := range append(values, name) {
			if !utf8.ValidString(value) {
				return Errorf(http.StatusBadRequest, "parameter %q invalid: %q is not UTF-8", name, value)
			}
		}
	}
	return nil
}

// CheckNames refuses a misspelled parameter. Otherwise a pin with expire_in would never expire. It
// accepts other unknown names, because some clients send them.
func CheckNames(r *http.Request, known []string) error {
	query := r.URL.Query()
	for name := range query {
		if meant := human.Misspelled(name, known); meant != "" && !query.Has(meant) {
			return Errorf(http.StatusBadRequest, "unknown parameter %q: did you mean %s?", name, meant)
		}
	}
	return nil
}

// ReadJSON decodes a request body of at most limit bytes with [DecodeJSON].
func ReadJSON(r *http.Request, limit int64, into any) error {
	raw, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, limit))
	if err != nil {
		return fmt.Errorf("read the body: %w", err)
	}
	return DecodeJSON(raw, into)
}

// DecodeJSON decodes one JSON object into a struct. It refuses unknown fields and suggests the
// closest known one. It also refuses text that is not UTF-8, which encoding/json would garble. All
// errors have the status 400.
func DecodeJSON(data []byte, into any) error {
	text, err := textfile.Decode(data)
	if err != nil {
		return With(http.StatusBadRequest, err)
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		if unknown := CheckFields(text, into, human.Closest); unknown != nil {
			err = unknown
		}
		return With(http.StatusBadRequest, err)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return With(http.StatusBadRequest, errors.New("must be one JSON object"))
	}
	return nil
}

// CheckFields refuses an object with an unknown field for which meant returns a known one.
func CheckFields(text []byte, into any,
	meant func(name string, known []string) string) error {
	var given map[string]json.RawMessage
	if json.Unmarshal(text, &given) != nil {
		return nil
	}
	var known []string
	for _, field := range reflect.VisibleFields(reflect.TypeOf(into).Elem()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if field.IsExported() && name != "" {
			known = append(known, name)
		}
	}
	for name := range given {
		isName := func(k string) bool { return strings.EqualFold(k, name) }
		if near := meant(name, known); near != "" && !slices.ContainsFunc(known, isName) {
			return Errorf(http.StatusBadRequest, "unknown field %q: did you mean %s?", name, near)
		}
	}
	return nil
}
