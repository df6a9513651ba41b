package deploy

import (
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// job is a job of a workflow.
type job struct {
	Uses   string
	RunsOn string `yaml:"runs-on"`
	Steps  []struct{ If, Run string }
}

// jobsOf returns the jobs of a workflow, and of the workflows that it calls.
func jobsOf(t *testing.T, file string) (jobs []job) {
	t.Helper()
	var workflow struct{ Jobs map[string]job }
	decode(t, []byte(source(t, ".github/workflows/"+file)), &workflow)
	for _, j := range workflow.Jobs {
		if j.Uses != "" {
			jobs = append(jobs, jobsOf(t, path.Base(j.Uses))...)
		} else {
			jobs = append(jobs, j)
		}
	}
	return jobs
}

// TestWorkflows runs actionlint, which also checks their scripts if shellcheck is installed.
func TestWorkflows(t *testing.T) { run(t, tool(t, "actionlint", "conda-forge has it")) }

func TestReleaseDoesNotWaitForMacOS(t *testing.T) {
	for _, j := range jobsOf(t, "release.yml") {
		if strings.HasPrefix(j.RunsOn, "macos") {
			t.Errorf("a release waits for a job on %s", j.RunsOn)
		}
	}
}

// Only the steps with the token can publish, because the clones keep no credentials.
func TestRehearsalPublishesNothing(t *testing.T) {
	publishing := 0
	for _, j := range jobsOf(t, "release.yml") {
		for _, step := range j.Steps {
			if !regexp.MustCompile(`GH_TOKEN|\b(push|gh) `).MatchString(step.Run) {
				continue
			}
			publishing++
			if step.If != "github.event_name == 'push'" {
				t.Errorf("a rehearsal would run\n%s", step.Run)
			}
		}
	}
	if publishing == 0 {
		t.Error("no step of release.yml publishes")
	}
}

// A missing program skips the tests of this package, even in CI.
func TestWorkflowInstallsTheTools(t *testing.T) {
	const inImage = "dpkg-deb flock losetup unshare\n"
	installed := inImage + source(t, ".ci/run")
	for _, step := range jobsOf(t, "linux.yml")[0].Steps {
		installed += step.Run
	}
	needed := []string{"awscli", "moto"}
	calls := run(t, "git", "grep", "-ohE", `tool\((m\.)?t, "[a-z0-9-]+"`, "test/deploy")
	for call := range strings.Lines(calls) {
		needed = append(needed, strings.Split(call, `"`)[1])
	}
	for _, name := range needed {
		if !strings.Contains(installed, strings.Replace(name, "systemd-analyze", "systemd", 1)) {
			t.Errorf("neither linux.yml nor .ci/run installs %s", name)
		}
	}
}

// Each part of the fault tests is in make fault, and has a weekly job or a reason for having none.
func TestEveryFaultHasAJob(t *testing.T) {
	text := source(t, ".github/workflows/faults.yml")
	var workflow struct {
		Jobs map[string]struct {
			Strategy struct{ Matrix struct{ Target []string } }
		}
	}
	decode(t, []byte(text), &workflow)
	covered := workflow.Jobs["part"].Strategy.Matrix.Target
	reason := regexp.MustCompile(`# Not run: (fault-[a-z0-9-]+), because \w`)
	for _, match := range reason.FindAllStringSubmatch(text, -1) {
		covered = append(covered, match[1])
	}
	target := regexp.MustCompile(`fault-[a-z0-9-]+`)
	parts := target.FindAllString(run(t, "git", "grep", "-ohE", "^"+target.String()+":", "*.mk"), -1)
	inMakeFault := target.FindAllString(source(t, "Makefile"), -1)
	slices.Sort(parts)
	for place, names := range map[string][]string{"faults.yml": covered, "make fault": inMakeFault} {
		if slices.Sort(names); !slices.Equal(names, parts) {
			t.Errorf("%s has %v, want the targets %v", place, names, parts)
		}
	}
}

// The weekly check must pass with the advisory that has no fix, and with no other.
func TestVulncheckAcceptsOnlyKnownAdvisories(t *testing.T) {
	const known = "echo 'Vulnerability #1: GO-2024-3218'; "
	for name, c := range map[string]struct {
		govulncheck string
		passes      bool
	}{
		"no findings":       {"true", true},
		"the accepted one":  {known + "exit 3", true},
		"a new one":         {known + "echo 'Vulnerability #2: GO-2030-0001'; exit 3", false},
		"an unknown format": {"echo findings; exit 3", false},
		"no database":       {known + "exit 1", false},
	} {
		out, err := exec.CommandContext(t.Context(), filepath.Join(root, "internal/tools/vulncheck.sh"),
			"sh", "-c", c.govulncheck).CombinedOutput()
		if (err == nil) != c.passes {
			t.Errorf("%s: got %v, want success: %v\n%s", name, err, c.passes, out)
		}
	}
}
