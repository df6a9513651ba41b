package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/underlay/underlay/test/attribute"
)

// How many tests and waits stand at the end of a run.
const (
	shownTests = 30
	shownWaits = 5
)

// cost is the time that a test or a lane has taken.
type cost struct{ elapsed, processor time.Duration }

func (c cost) String() string {
	processor := "-"
	if c.processor > 0 {
		processor = fmt.Sprintf("%.1f", c.processor.Seconds())
	}
	return fmt.Sprintf("%8.1f %9s", c.elapsed.Seconds(), processor)
}

type laneCost struct {
	name string
	cost
}

// longWait is a wait that has used much of its limit.
type longWait struct {
	test    test
	percent int
	place   string
}

// times collects the figures of a run.
type times struct {
	// tests has the tests and their parallel subtests. Other subtests are a part of their parent.
	tests map[test]cost
	waits []longWait
	lanes []laneCost
}

func (m *times) add(t test, e event) {
	switch {
	case e.Action == "attr":
		m.addAttribute(t, e.Key, e.Value)
	case t.name == "":
		if strings.Contains(e.Output, "\t(cached)") { // the figures are those of an earlier run
			maps.DeleteFunc(m.tests, func(other test, _ cost) bool { return t.inSameRun(other) })
			m.waits = slices.DeleteFunc(m.waits, func(w longWait) bool { return t.inSameRun(w.test) })
		}
	case e.Action == "pause", e.Action == "run" && !strings.Contains(t.name, "/"):
		m.tests[t] = cost{processor: m.tests[t].processor}
	case e.Action == "pass", e.Action == "fail":
		if c, listed := m.tests[t]; listed {
			c.elapsed = time.Duration(e.Elapsed * float64(time.Second))
			m.tests[t] = c
		}
	}
}

func (m *times) addAttribute(t test, key, value string) {
	switch key {
	case attribute.ProcessorTime:
		used, _ := time.ParseDuration(value) // a bad value adds nothing
		t = m.listedParent(t)
		m.tests[t] = cost{m.tests[t].elapsed, m.tests[t].processor + used}
	case attribute.LongWait:
		number, place, _ := strings.Cut(value, " ")
		percent, _ := strconv.Atoi(number) // a bad value comes last
		m.waits = append(m.waits, longWait{t, percent, place})
	}
}

// listedParent returns t, or the nearest test above it that has figures of its own.
func (m *times) listedParent(t test) test {
	for {
		_, listed := m.tests[t]
		slash := strings.LastIndex(t.name, "/")
		if listed || slash < 0 {
			return t
		}
		t.name = t.name[:slash]
	}
}

// processor returns the processor time of all lanes.
func (m *times) processor() (sum time.Duration) {
	for _, lane := range m.lanes {
		sum += lane.processor
	}
	return sum
}

func (m *times) show(out io.Writer) {
	slowest := slices.SortedFunc(maps.Keys(m.tests), func(a, b test) int {
		return cmp.Or(cmp.Compare(m.tests[b].elapsed, m.tests[a].elapsed),
			cmp.Compare(a.String(), b.String()))
	})
	if len(slowest) > 0 {
		fmt.Fprintln(out, " seconds  of peers  the slowest tests, with the processor time of their peers")
	}
	for _, t := range slowest[:min(shownTests, len(slowest))] {
		fmt.Fprintf(out, "%s  %s\n", m.tests[t], t)
	}
	slices.SortStableFunc(m.waits, func(a, b longWait) int { return b.percent - a.percent })
	for _, w := range m.waits[:min(shownWaits, len(m.waits))] {
		fmt.Fprintf(out, "a wait used %d %% of its limit: %s, in %s\n", w.percent, w.place, w.test)
	}
	fmt.Fprintln(out, " seconds processor  the lanes")
	for _, lane := range m.lanes {
		fmt.Fprintf(out, "%s  %s\n", lane.cost, lane.name)
	}
}
