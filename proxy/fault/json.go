package fault

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/textfile"
)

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
