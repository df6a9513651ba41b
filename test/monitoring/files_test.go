package monitoring

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/test/testkit"
)

const (
	folder   = "../../deploy/monitoring"
	runbooks = "../../docs/operate/alerts.md"
)

func readFile(t *testing.T, path string) string {
	t.Helper()
	return string(testkit.ReadFile(t, path))
}

// alert is an alerting rule.
type alert struct {
	Alert       string
	Expr        string
	Labels      struct{ Severity string }
	Annotations struct {
		Summary string
		Runbook string `yaml:"runbook_url"`
	}
}

func alerts(t *testing.T) (all []alert) {
	t.Helper()
	var file struct {
		Groups []struct{ Rules []alert }
	}
	if err := yaml.Unmarshal([]byte(readFile(t, filepath.Join(folder, "underlay.rules.yml"))),
		&file); err != nil {
		t.Fatal(err)
	}
	for _, g := range file.Groups {
		all = append(all, g.Rules...)
	}
	if len(all) == 0 {
		t.Fatal("read underlay.rules.yml: got no alerts")
	}
	return all
}

// panels returns the queries of the dashboard's panels, by title.
func panels(t *testing.T) map[string][]string {
	t.Helper()
	var board struct {
		Panels []struct {
			Title, Type string
			Targets     []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(readFile(t, filepath.Join(folder, "dashboard.json"))),
		&board); err != nil {
		t.Fatal(err)
	}
	found := make(map[string][]string)
	for _, p := range board.Panels {
		for _, target := range p.Targets {
			found[p.Title] = append(found[p.Title], strings.NewReplacer("$cluster", ".*", "$__rate_interval",
				"30s").Replace(target.Expr))
		}
		if p.Type != "row" && len(found[p.Title]) == 0 {
			t.Errorf("panel %q has no query", p.Title)
		}
	}
	return found
}

// TestRulesAndConfiguration runs promtool's checks, and its unit tests of the alerts.
func TestRulesAndConfiguration(t *testing.T) {
	promtool := testkit.Program(t, "promtool", "prometheus")
	for _, args := range [][]string{
		{"check", "rules", "underlay.rules.yml"},
		{"test", "rules", "underlay.rules.test.yml", "underlay.rules.days.test.yml"},
		{"check", "config", "--syntax-only", "prometheus.yml"},
	} {
		cmd := exec.Command(promtool, args...)
		cmd.Dir = folder
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %v: %v\n%s", args, err, out)
		}
	}
}

// TestAlertsAreComplete checks that every alert has a unit test, a severity, a summary, and a link
// to an existing heading of the run book.
func TestAlertsAreComplete(t *testing.T) {
	headings := make(map[string]bool)
	for _, m := range regexp.MustCompile(`(?m)^#+ (.+)$`).FindAllStringSubmatch(
		readFile(t, runbooks), -1) {
		headings[strings.ReplaceAll(regexp.MustCompile(`[^a-z0-9 -]`).ReplaceAllString(
			strings.ToLower(m[1]), ""), " ", "-")] = true
	}
	tests := readFile(t, filepath.Join(folder, "underlay.rules.test.yml")) +
		readFile(t, filepath.Join(folder, "underlay.rules.days.test.yml"))
	for _, a := range alerts(t) {
		page, anchor, _ := strings.Cut(a.Annotations.Runbook, "#")
		if !strings.HasSuffix(page, "/docs/operate/alerts.md") || !headings[anchor] {
			t.Errorf("%s: runbook_url %q has no heading in docs/operate/alerts.md", a.Alert,
				a.Annotations.Runbook)
		}
		if a.Annotations.Summary == "" || (a.Labels.Severity != "critical" &&
			a.Labels.Severity != "warning") {
			t.Errorf("%s: got severity %q and summary %q, want critical or warning, and a text", a.Alert,
				a.Labels.Severity, a.Annotations.Summary)
		}
		if !strings.Contains(tests, "- alertname: "+a.Alert+"\n") {
			t.Errorf("%s: no file *.test.yml has a test for it", a.Alert)
		}
	}
}
