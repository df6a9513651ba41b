package restdiff

import (
	"context"
	"slices"
	"time"

	"github.com/underlay/underlay/test/apidiff"
)

// testCase is a sequence of steps with its own variables. It must pin CIDs of its own, because all
// cases share the clusters.
type testCase struct {
	name  string
	steps []step
}

// action is a request, a call of the Go client, or a command.
type action interface {
	// do returns the fields to compare, with "body" among them.
	do(ctx context.Context, t *target, vars variables) (apidiff.Response, error)
	// uses returns the routes, parameters, methods or commands that the action covers.
	uses() []string
}

// step is an action, with rules for reading its response. Build it with rest, method or ctl and the
// methods below. A variable, written $name, stands for its value in requests. Later answers have
// $name in place of a captured value.
type step struct {
	label    string // its name in the table of differences
	action   action
	captures []apidiff.Capture
	masks    []string      // regular expressions for text that changes from run to run
	omitted  []string      // fields of the response to ignore, such as "header Content-Length"
	anyOrder bool          // the order of lines does not matter
	repeats  bool          // repeated entries count once
	part     string        // text of the list entries to compare; empty: all
	awaited  string        // regular expression for the body; the step is repeated until it matches
	timeout  time.Duration // the limit for these repetitions
}

func (s step) named(label string) step      { s.label = label; return s }
func (s step) mask(patterns ...string) step { s.masks = slices.Concat(s.masks, patterns); return s }
func (s step) omit(fields ...string) step {
	s.omitted = slices.Concat(s.omitted, fields)
	return s
}
func (s step) inAnyOrder() step      { s.anyOrder = true; return s }
func (s step) only(text string) step { s.part = text; return s }
func (s step) withoutRepeats() step  { s.repeats = true; return s }
func (s step) capture(name, pattern string) step {
	s.captures = slices.Concat(s.captures, []apidiff.Capture{{Name: name, Pattern: pattern}})
	return s
}

// until repeats the step until its body matches. Peers act on a change after they have answered.
func (s step) until(pattern string) step {
	s.awaited, s.timeout = pattern, settleLimit
	return s
}

// settleLimit is the time in which a cluster must have applied a change.
const settleLimit = 30 * time.Second

type variables = apidiff.Variables

// group is a list of steps with the same rules for reading their responses.
type group []step

func (g group) mask(patterns ...string) group {
	return g.each(func(s step) step { return s.mask(patterns...) })
}
func (g group) inAnyOrder() group      { return g.each(step.inAnyOrder) }
func (g group) only(text string) group { return g.each(func(s step) step { return s.only(text) }) }

func (g group) each(change func(step) step) group {
	var changed group
	for _, s := range g {
		changed = append(changed, change(s))
	}
	return changed
}

// steps joins steps and groups.
func steps(all ...any) []step {
	var joined []step
	for _, s := range all {
		switch s := s.(type) {
		case step:
			joined = append(joined, s)
		case group:
			joined = slices.Concat(joined, s)
		}
	}
	return joined
}
