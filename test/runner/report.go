package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const modulePrefix = "github.com/underlay/underlay/"

// repeatedLines is how many lines of each failed test's errors stand above the totals.
const repeatedLines = 12

// event is a line of `go test -json`.
type event struct {
	Action, Package, Test, Output, OutputType string
	Key, Value                                string // of an attribute
	Elapsed                                   float64
}

// test is a test or a subtest. Without a name it is its whole package. Two lanes may run tests of
// the same package at once.
type test struct{ lane, pkg, name string }

func (t test) inSameRun(other test) bool { return t.lane == other.lane && t.pkg == other.pkg }

func (t test) String() string { return strings.TrimSpace(t.pkg + " " + t.name) }

// report condenses test events. It passes other lines on. It is safe for concurrent use.
type report struct {
	out   io.Writer
	began time.Time

	mu      sync.Mutex
	times   times
	output  map[test][]string  // of unfinished tests, including their subtests
	running map[test]time.Time // since when
	message map[test]string    // the last one of each unfinished test or subtest
	errors  map[test][]string  // the first lines, including those of subtests
	passed  int
	skipped int // including subtests
	failed  []test
}

func newReport(out io.Writer) *report {
	return &report{out: out, began: time.Now(), output: make(map[test][]string),
		running: make(map[test]time.Time), message: make(map[test]string),
		errors: make(map[test][]string), times: times{tests: make(map[test]cost)}}
}

// addLine takes a line of a lane's output.
func (r *report) addLine(lane, line string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var e event
	if json.Unmarshal([]byte(line), &e) != nil || e.Action == "" {
		fmt.Fprintln(r.out, line)
		return
	}
	r.add(lane, e)
}

func (r *report) endLane(name string, c cost) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.times.lanes = append(r.times.lanes, laneCost{name, c})
}

func (r *report) add(lane string, e event) {
	name, _, isSubtest := strings.Cut(e.Test, "/")
	t := test{lane, strings.TrimPrefix(e.Package, modulePrefix), name}
	exact := test{lane, t.pkg, e.Test}
	r.times.add(exact, e)
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.out, e.Output)
	case "output":
		if !isFraming(e.Output) {
			r.output[t] = append(r.output[t], e.Output)
		}
		if strings.HasPrefix(e.OutputType, "error") && len(r.errors[t]) < repeatedLines {
			r.errors[t] = append(r.errors[t], e.Output)
		}
		if _, place, found := strings.Cut(e.Output, ".go:"); found {
			_, r.message[exact], _ = strings.Cut(strings.TrimSpace(place), ": ")
		}
	case "run", "cont":
		if !isSubtest {
			r.running[t] = time.Now()
		}
	case "pause":
		if !isSubtest {
			delete(r.running, t)
		}
	case "pass", "skip", "fail":
		if e.Action == "skip" && name != "" {
			r.skipped++
			r.printf("skipped %s: %s", exact, cmp.Or(r.message[exact], "no reason given"))
		}
		delete(r.message, exact)
		if name == "" {
			r.endPackage(t, e)
		} else if !isSubtest {
			r.endTest(t, e.Action)
		}
	}
}

// isFraming reports whether a line of output only says that a test starts, goes on or has passed.
func isFraming(line string) bool {
	return strings.HasPrefix(line, "=== ") || strings.HasPrefix(strings.TrimSpace(line), "--- PASS")
}

func (r *report) endTest(t test, result string) {
	switch result {
	case "pass":
		r.passed++
	case "fail":
		r.failed = append(r.failed, t)
		r.printf("FAIL %s\n%s", t, strings.Join(r.output[t], ""))
	}
	delete(r.running, t)
	delete(r.output, t)
}

func (r *report) endPackage(pkg test, e event) {
	switch e.Action {
	case "pass":
		r.printf("ok %s (%.0f s)", pkg, e.Elapsed)
	case "fail":
		for t := range r.running { // a panic or a timeout has ended them
			if t.inSameRun(pkg) {
				r.endTest(t, "fail")
			}
		}
		if !slices.ContainsFunc(r.failed, pkg.inSameRun) {
			r.failed = append(r.failed, pkg)
		}
		r.printf("FAIL %s\n%s", pkg, strings.Join(r.output[pkg], ""))
	}
	delete(r.output, pkg)
}

// showProgress prints the number of passed tests, and the tests that have run longest.
func (r *report) showProgress() {
	r.mu.Lock()
	defer r.mu.Unlock()
	running := slices.SortedFunc(maps.Keys(r.running), func(a, b test) int {
		return r.running[a].Compare(r.running[b])
	})
	doing := "building or checking"
	if len(running) > 0 {
		doing = fmt.Sprintf("%d running, such as %s", len(running), join(running[:min(2, len(running))]))
	}
	r.printf("%d tests passed, %d failed; %s", r.passed, len(r.failed), doing)
}

// finish prints the totals, and reports whether all is well. err is the result of the lanes.
func (r *report) finish(err error) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.times.show(r.out)
	r.repeatErrors()
	result := "PASS"
	if err != nil || len(r.failed) > 0 {
		result = "FAIL (" + cmp.Or(join(r.failed), fmt.Sprint("see above: ", err)) + ")"
	}
	fmt.Fprintf(r.out, "%s: %d tests passed, %d failed, %d skipped, in %s (%.0f processor seconds)\n",
		result, r.passed, len(r.failed), r.skipped, time.Since(r.began).Round(time.Second),
		r.times.processor().Seconds())
	return result == "PASS"
}

// repeatErrors prints the first errors of the failed tests again. In the full output the logs of
// peers bury them, and CI may keep only its end.
func (r *report) repeatErrors() {
	for _, t := range r.failed {
		if text := strings.TrimRight(strings.Join(r.errors[t], ""), "\n"); text != "" {
			fmt.Fprintf(r.out, "first errors of %s:\n%s\n", t, text)
		}
	}
}

// printf prints a line after the time since the start.
func (r *report) printf(format string, args ...any) {
	seconds := int(time.Since(r.began).Seconds())
	fmt.Fprintf(r.out, "%2d:%02d %s\n", seconds/60, seconds%60, fmt.Sprintf(format, args...))
}

func join(tests []test) string {
	names := make([]string, len(tests))
	for i, t := range tests {
		names[i] = t.String()
	}
	return strings.Join(names, ", ")
}
