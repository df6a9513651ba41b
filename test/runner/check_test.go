package main

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

func TestStages(t *testing.T) {
	for _, c := range []struct {
		name   string
		stages []string
		ran    string
		passed bool
	}{
		{"a lane runs once", []string{"a", "b a c", "", "c d"}, "a b c d", true},
		{"a failed build stops later stages", []string{"bad a", "b"}, "bad a", false},
		{"another failure stops nothing", []string{"a", "bad b", "c"}, "a bad b c", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out strings.Builder
			var ran []string
			passed := check{width: 1, report: newReport(&out), command: func(lane string) *exec.Cmd {
				ran = append(ran, lane)
				return exec.Command("test", lane, "!=", "bad")
			}}.run(t.Context(), c.stages)
			if got := strings.Join(ran, " "); got != c.ran || passed != c.passed {
				t.Errorf("ran %q, passed: %t; want %q, %t", got, passed, c.ran, c.passed)
			}
			for _, lane := range ran {
				if !regexp.MustCompile(`(?m)^ +\d+\.\d +\S+  ` + lane + `$`).MatchString(out.String()) {
					t.Errorf("the time of the lane %s is missing:\n%s", lane, &out)
				}
			}
		})
	}
}

func TestFailedPackageSparesTheTestsOfAnotherLane(t *testing.T) {
	r := newReport(new(strings.Builder))
	r.addLine("a", events("run TestA"))
	r.addLine("b", events("run TestB"))
	r.addLine("a", events("fail"))
	if got := join(r.failed); got != "p TestA" {
		t.Errorf("failed: %s, want only p TestA", got)
	}
}

func TestSlowestTests(t *testing.T) {
	var input strings.Builder
	add := func(pkg, action, test, rest string) {
		fmt.Fprintf(&input, `{"Package":%q,"Action":%q,"Test":%q%s}`+"\n", pkg, action, test, rest)
	}
	for seconds := range 40 {
		add("p", "run", fmt.Sprint("Test", seconds), "")
		add("p", "pass", fmt.Sprint("Test", seconds), fmt.Sprint(`,"Elapsed":`, seconds))
	}
	add("p", "run", "TestA", "")
	add("p", "run", "TestA/serial", "")
	add("p", "attr", "TestA/serial", `,"Key":"processor-time","Value":"1.5s"`)
	add("p", "attr", "TestA/serial", `,"Key":"long-wait","Value":"60 a_test.go:7"`)
	add("p", "pass", "TestA/serial", `,"Elapsed":49`)
	add("p", "pause", "TestA/parallel", "")
	add("p", "pass", "TestA/parallel", `,"Elapsed":60`)
	add("p", "attr", "TestA", `,"Key":"processor-time","Value":"2s"`)
	add("p", "pass", "TestA", `,"Elapsed":50`)
	add("q", "run", "TestCached", "")
	add("q", "attr", "TestCached", `,"Key":"long-wait","Value":"90 b_test.go:7"`)
	add("q", "pass", "TestCached", `,"Elapsed":99`)
	add("q", "output", "", `,"Output":"ok  \tq\t(cached)\n"`)

	var out strings.Builder
	run(printing(input.String(), 0), &out)
	got := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"peers 60.0 - p TestA/parallel 50.0 3.5 p TestA 39.0 - p Test39",
		"12.0 - p Test12 a wait used 60 % of its limit: a_test.go:7, in p TestA/serial seconds"} {
		if !strings.Contains(got, want) {
			t.Errorf("output:\n%swant %q", &out, want)
		}
	}
}
