package apidiff

import (
	"regexp"
	"slices"
	"strings"
)

// Difference is a known difference from the model. In Test, Step and Field, * matches any text.
type Difference struct {
	Test   string
	Step   string
	Field  string
	On     []string // the targets that may have the difference
	Ours   string   // a regular expression for our value; empty: any
	Why    string
	Varies bool // the difference does not show in every run
}

func (d Difference) covers(m Mismatch) bool {
	return matchesGlob(d.Test, m.Test) && matchesGlob(d.Step, m.Step) &&
		matchesGlob(d.Field, m.Field) &&
		slices.Contains(d.On, m.Target) && regexp.MustCompile(d.Ours).MatchString(m.Ours)
}

// matchesGlob reports whether name matches a pattern in which * matches any text.
func matchesGlob(pattern, name string) bool {
	expr := strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, "(?s:.*)")
	return regexp.MustCompile("^" + expr + "$").MatchString(name)
}

// Evaluate returns the mismatches of a test that no entry of known covers, and the entries for this
// test that cover none. The first entry that covers a mismatch counts, so specific entries must
// come before general ones.
func Evaluate(known []Difference, test string,
	found []Mismatch) (unexpected []Mismatch, stale []Difference) {
	seen := make([]bool, len(known))
	for _, m := range found {
		if i := slices.IndexFunc(known, func(d Difference) bool { return d.covers(m) }); i >= 0 {
			seen[i] = true
		} else {
			unexpected = append(unexpected, m)
		}
	}
	for i, d := range known {
		if matchesGlob(d.Test, test) && !seen[i] && !d.Varies {
			stale = append(stale, d)
		}
	}
	return merge(unexpected), stale
}
