package itest

import (
	"os/exec"
	"strings"
	"testing"
)

// TestProgramsStart builds the other programs that cluster tests run. The check runs it before any
// cluster, whose peers would otherwise compete with the compiler for minutes.
func TestProgramsStart(t *testing.T) {
	for name, program := range map[string]func(testing.TB) string{
		"ipfs": Kubo, "ipfs-cluster-ctl": ClusterCtl, "underlay": Previous,
	} {
		t.Run(name, func(t *testing.T) {
			out, err := exec.Command(program(t), "--help").CombinedOutput()
			if err != nil || !strings.Contains(string(out), name) {
				t.Errorf("%s --help: %v\n%s", name, err, out)
			}
		})
	}
}
