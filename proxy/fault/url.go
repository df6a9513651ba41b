package fault

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
)

// CheckURL refuses ambiguous URLs: an invalid query, which Go would ignore, text that is not UTF-8,
// and repeated parameters, of which Go would use only the first. Parameters in repeatable may occur
// several times. It also applies [CheckIDs].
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
	return CheckIDs(r)
}

// CheckIDs refuses a URL with a word that is too long to be decoded as an ID. Names and metadata of
// pins may have any words.
func CheckIDs(r *http.Request) error {
	if len(r.URL.Path)+len(r.URL.RawQuery) <= parse.MaxID {
		return nil
	}
	if err := parse.CheckWords(r.URL.Path); err != nil {
		return Errorf(http.StatusBadRequest, "path invalid: %w", err)
	}
	for name, values := range r.URL.Query() {
		if strings.HasSuffix(name, "name") || strings.HasPrefix(name, "meta") {
			continue
		}
		if err := parse.CheckWords(strings.Join(values, " ")); err != nil {
			return Errorf(http.StatusBadRequest, "parameter %.40q invalid: %w", name, err)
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

// RefuseUnknown refuses every parameter that is not known. A known name that ends with a hyphen is
// a prefix. It is stricter than [CheckNames], for APIs whose stock clients send only known names.
func RefuseUnknown(r *http.Request, known ...string) error {
	const maxName = 40
	for _, name := range slices.Sorted(maps.Keys(r.URL.Query())) {
		prefix := name[:strings.IndexByte(name, '-')+1]
		if slices.Contains(known, name) || slices.Contains(known, prefix) {
			continue
		}
		name = name[:min(len(name), maxName)]
		advice := "leave it out"
		if meant := human.Closest(name, known); meant != "" {
			advice = "did you mean " + meant + "?"
		}
		return Errorf(http.StatusBadRequest, "unknown parameter %q: %s", name, advice)
	}
	return nil
}
