package apidiff

import (
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Variables are the values that a case has captured from a target, by name. Requests refer to them
// as $name.
type Variables map[string]string

// Fill replaces names with values. Longer names come first, because they may contain shorter ones.
func (v Variables) Fill(text string) string {
	names := slices.SortedFunc(maps.Keys(v), func(a, b string) int { return len(b) - len(a) })
	var pairs []string
	for _, name := range names {
		pairs = append(pairs, "$"+name, v[name])
	}
	return strings.NewReplacer(pairs...).Replace(text) // in one pass: a value may contain a name
}

// Names replaces values with names.
func (v Variables) Names(text string) string {
	for _, name := range slices.Sorted(maps.Keys(v)) {
		text = strings.ReplaceAll(text, v[name], "$"+name)
	}
	return text
}

// Query encodes parameters of the form name=value, in their order.
func (v Variables) Query(params []string) string {
	var pairs []string
	for _, p := range params {
		name, value, _ := strings.Cut(p, "=")
		pairs = append(pairs, url.QueryEscape(name)+"="+url.QueryEscape(v.Fill(value)))
	}
	return strings.Join(pairs, "&")
}

// Capture names the first group of a regular expression, as found in a body.
type Capture struct{ Name, Pattern string }

// notCaptured is the prefix of the fields that report a capture without a match.
const notCaptured = "no $"

// Capture stores captured values. It returns a field for each capture without a match.
func (v Variables) Capture(captures []Capture, body string) Response {
	missed := make(Response)
	for _, c := range captures {
		if found := regexp.MustCompile(c.Pattern).FindStringSubmatch(body); found != nil {
			v[c.Name] = found[1]
		} else {
			missed[notCaptured+c.Name] = c.Pattern
		}
	}
	return missed
}

// PlayAll plays a case on all targets at the same time, and returns their responses. The first
// target is the model. A failed target, or a capture without a match in the model's responses, ends
// the test.
func PlayAll(t testing.TB, targets, labels []string,
	play func(target int) ([]Response, error)) [][]Response {
	t.Helper()
	responses, errs := make([][]Response, len(targets)), make([]error, len(targets))
	var running sync.WaitGroup
	for i := range targets {
		running.Go(func() { responses[i], errs[i] = play(i) })
	}
	running.Wait()
	for i, err := range errs {
		if err != nil {
			t.Errorf("%s: %v", targets[i], err)
		}
	}
	for i, a := range responses[0] {
		for field := range a {
			if strings.HasPrefix(field, notCaptured) {
				t.Errorf("correct the case: in step %s, the answer of %s has %s (pattern %s): %s",
					labels[i], targets[0], field, a[field], a[Body])
			}
		}
	}
	if t.Failed() {
		t.FailNow()
	}
	return responses
}

// Report fails the test for each unknown mismatch, and for each known difference that no longer
// shows.
func Report(t testing.TB, known []Difference, test string, found []Mismatch) {
	t.Helper()
	unexpected, stale := Evaluate(known, test, found)
	for _, m := range unexpected {
		t.Errorf("the answer differs from the model's: %s", m)
	}
	for _, d := range stale {
		t.Errorf("the answers are equal now; remove from differences_test.go: %s, %s (%s)", d.Step,
			d.Field, d.Why)
	}
}
