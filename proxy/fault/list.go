package fault

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/human"
)

// filters lists the parameters that select items in any route, and the options of a pin, by which a
// client might search. Those for metadata begin with "meta".
func filters() []string {
	return []string{
		"after", "all-peers", "at", "before", "bucket", "cid", "cids", "filter", "limit", "local",
		"match", "name", "name-prefix", "no-pins", "pin", "rule", "since", "status", "type",
		"expire-at", "expire-in", "mode", "origins", "replication", "replication-max",
		"replication-min", "user-allocations",
	}
}

// isFilter reports whether a parameter is a filter, also if it is misspelled or has the form of an
// array, as cid[0] has.
func isFilter(name string) bool {
	name, _, _ = strings.Cut(strings.ToLower(name), "[")
	return strings.HasPrefix(name, "meta") || slices.Contains(filters(), name) ||
		human.Misspelled(name, filters()) != ""
}

// CheckFilters refuses all filters of a list but the applied ones, because a client that deletes
// the results of an ignored filter deletes everything. KEY in a filter stands for any text.
func CheckFilters(r *http.Request, applied ...string) error {
	for _, name := range slices.Sorted(maps.Keys(r.URL.Query())) {
		matches := func(filter string) bool {
			prefix, suffix, hasKey := strings.Cut(filter, "KEY")
			return name == filter ||
				hasKey && strings.HasPrefix(name, prefix) && strings.HasSuffix(name, suffix)
		}
		if name != kuboArgument && !slices.ContainsFunc(applied, matches) && isFilter(name) {
			return Errorf(http.StatusBadRequest, "parameter %.40q invalid: this list does not apply it, "+
				"so leave it out; its filters are: %s", name, cmp.Or(strings.Join(applied, ", "), "none"))
		}
	}
	return nil
}

// List adds [CheckFilters] to the handler of a list.
func List(next Handler, applied ...string) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := CheckFilters(r, applied...); err != nil {
			w.Header().Del(WarningHeader) // it would call the parameter ignored
			return err
		}
		return next(w, r)
	}
}
