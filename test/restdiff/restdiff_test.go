package restdiff

import (
	"slices"
	"testing"

	"github.com/underlay/underlay/test/apidiff"
)

// cases returns all cases in the order in which they run.
func (s suite) cases() []testCase {
	return slices.Concat(
		emptyCases(),
		clusterCases(), routingCases(),
		pinCases(), refusedPinCases(), addCases(), refusedAddCases(),
		pathCases(), listCases(), s.commandCases(),
		// From here on, pins have options; see optionCases.
		s.methodCases(), s.commandOptionCases(), optionCases(), addOptionCases(),
		removalCases(),
	)
}

// TestREST runs one case after the other, each against the stock cluster and ours at the same time.
func TestREST(t *testing.T) {
	model, ours := startTargets(t)
	known := differences()
	for _, c := range newSuite(t).cases() {
		t.Run(c.name, func(t *testing.T) { check(t, c, model, ours, known) })
	}
}

// check runs a case against both targets, and reports the differences.
func check(t *testing.T, c testCase, model, ours *target, known []apidiff.Difference) {
	t.Helper()
	var labels []string
	for _, s := range c.steps {
		labels = append(labels, s.label)
	}
	targets := []*target{model, ours}
	answers := apidiff.PlayAll(t, []string{model.name, ours.name}, labels,
		func(i int) ([]apidiff.Response, error) { return play(t.Context(), targets[i], c) })
	apidiff.Report(t, known, c.name, apidiff.Compare(ours.name, c.name, labels, answers[0],
		answers[1]))
}
