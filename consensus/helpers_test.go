package consensus

import (
	"bytes"
	"errors"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"go.uber.org/goleak"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

func TestMain(m *testing.M) {
	// Pebble leaves this behind when it refuses to open damaged files.
	pintest.VerifyNoLeaks(m,
		goleak.IgnoreAnyFunction(
			"github.com/cockroachdb/pebble/v2/vfs.(*diskHealthCheckingFS).startTickerLocked.func1"))
}

// dump returns the whole state.
func dump(t testing.TB, c *Consensus) string {
	t.Helper()
	var b bytes.Buffer
	testkit.Must(t, c.machine.Backup(&b))
	return b.String()
}

func isNotFound(errs []error) []bool {
	var b []bool
	for _, err := range errs {
		b = append(b, errors.Is(err, state.ErrNotFound))
	}
	return b
}
