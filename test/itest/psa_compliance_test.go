package itest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// complianceChecks is the number of checks that the compliance checker makes.
const complianceChecks = 9

// The compliance checker of the Pinning Service API passes, on one peer and through a balancer in
// front of three.
func TestPinningServiceCompliance(t *testing.T) {
	t.Parallel()
	spec := complianceSpec(t)
	one, three := Start(t, "--peers", "1"), Start(t)
	balancer := three.Balance()
	packages := testkit.NPMInstall(t, filepath.Join("testdata", "compliance"))
	checker := filepath.Join(packages, "node_modules", "@ipfs-shipyard",
		"pinning-service-compliance", "dist")
	useSpec(t, filepath.Join(checker, "src", "utils", "constants.js"), spec)
	t.Run("cluster", func(t *testing.T) { // returns when both have ended
		for _, check := range []struct {
			host, service string
			cluster       *Cluster
		}{{"127.0.0.1", one.Peers[0].PSA, one}, {"localhost", balancer.PSA, three}} {
			token := complianceToken(t, check.cluster)
			t.Run(check.host, func(t *testing.T) {
				t.Parallel() // the checker takes a second for each request
				checkCompliance(t, checker, check.host, check.service, token)
			})
		}
	})
}

// checkCompliance runs the checker. Its report is named after the host.
func checkCompliance(t *testing.T, checker, host, service, token string) {
	t.Helper()
	service = strings.Replace(service, "127.0.0.1", host, 1)
	cmd := exec.Command("node", "--require", "./testdata/compliance/util.cjs",
		filepath.Join(checker, "src", "index.js"), "-s", service, token)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	raw, err := os.ReadFile(filepath.Join(checker, "docs", host+".json"))
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	var report struct{ Total, Passed, Failed int }
	if err := json.Unmarshal(raw, &report); err != nil {
		t.Fatal(err)
	}
	if report.Total != complianceChecks || report.Passed != complianceChecks ||
		strings.Contains(string(out), "❌") {
		t.Errorf("compliance report: %+v, want %d checks passed\n%s", report, complianceChecks, out)
	}
}

// complianceToken closes a cluster to clients without a credential, and returns a token with the
// scope pin.
func complianceToken(t *testing.T, c *Cluster) string {
	t.Helper()
	admin := mustToken(t, c.Peers[0], `"admin"`)
	c.As(admin)
	token := mustToken(t, c.Peers[0], `"pin"`)
	return token
}

// complianceSpec returns the path of the API's specification. Without a file the checker would
// download it.
func complianceSpec(t *testing.T) string {
	t.Helper()
	path := os.Getenv("UNDERLAY_PSA_SPEC")
	if path == "" {
		path = filepath.Join(root(), "..", "shared", "data", "ipfs-pinning-service-v1.0.0.yaml")
	}
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path); err != nil {
		t.Skipf("needs the specification of the Pinning Service API v1.0.0 in the file "+
			"UNDERLAY_PSA_SPEC: %v", err)
	}
	return path
}

// useSpec makes the checker read the specification from a file.
func useSpec(t *testing.T, constants, spec string) {
	t.Helper()
	raw := testkit.ReadFile(t, constants)
	quoted, err := json.Marshal(spec)
	if err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile("(?m)^const specLocation = .*$")
	if !line.Match(raw) {
		t.Fatalf("%s has no line with specLocation", constants)
	}
	raw = line.ReplaceAllLiteral(raw, append(append([]byte("const specLocation = "), quoted...), ';'))
	testkit.WriteFile(t, constants, raw)
}
