package backupscli

import (
	"net/http"
	"testing"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/cli/clitest"
)

// command runs a command of this feature against h, and returns what it prints and its exit code.
func command(t *testing.T, h http.HandlerFunc, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	return clitest.Run(t, []cli.Feature{Feature()}, h, args...)
}
