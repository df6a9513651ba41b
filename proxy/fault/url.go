package fault

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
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

// kuboArgument is the parameter with the arguments of kubo's commands. It resembles no other name,
// and comparing it with all of them would slow down every command.
const kuboArgument = "arg"

// CheckNames refuses a misspelled parameter. Otherwise a pin with expire_in would never expire. It
// accepts other unknown names, because some clients send them.
func CheckNames(r *http.Request, known []string) error {
	query := r.URL.Query()
	delete(query, kuboArgument)
	for name := range query {
		if meant := human.Misspelled(name, known); meant != "" && !query.Has(meant) {
			return Errorf(http.StatusBadRequest, "unknown parameter %q: did you mean %s?", name, meant)
		}
	}
	return nil
}

// WarningHeader is the response header that names an ignored part of a request.
const WarningHeader = "X-Underlay-Warning"

// WarnOfNames adds a [WarningHeader] for each of the first few unknown parameters. A known name
// that ends with a hyphen is a prefix.
func WarnOfNames(w http.ResponseWriter, r *http.Request, known ...string) {
	const maxWarnings, maxName = 5, 40 // proxies refuse large headers
	unknown := slices.DeleteFunc(slices.Sorted(maps.Keys(r.URL.Query())), func(name string) bool {
		prefix := name[:strings.IndexByte(name, '-')+1]
		return slices.Contains(known, name) || slices.Contains(known, prefix)
	})
	for _, name := range unknown[:min(len(unknown), maxWarnings)] {
		name = name[:min(len(name), maxName)]
		text := fmt.Sprintf("unknown parameter %+q is ignored", name)
		if meant := human.Closest(name, known); meant != "" {
			text += "; did you mean " + meant + "?"
		}
		w.Header().Add(WarningHeader, text)
	}
}

// ParseBool parses the value of a boolean parameter. Its error has the status 400.
func ParseBool(name, value string) (bool, error) {
	b, err := strconv.ParseBool(value)
	if err != nil {
		return false, Errorf(http.StatusBadRequest, "parameter %s invalid: %q is neither true nor false",
			name, value)
	}
	return b, nil
}
