package moves

import (
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
)

// The files of a move stay while its record exists, even if the record is unreadable.
func TestTidyKeepsFilesOfUnreadableMoves(t *testing.T) {
	var log strings.Builder
	state := lone.Open(t, t.TempDir())
	m := newMoves(dependencies{State: state, Dir: t.TempDir(),
		Logger: slog.New(slog.NewTextHandler(&log, nil))})
	later := pinset.SetValueOp(m.table.Prefix+"later", []byte(`{"version":99}`))
	testkit.Must(t, records.Commit(authz.AsOperator(t.Context()), state, later))
	for _, id := range []string{"later", "gone"} {
		testkit.Must(t, os.WriteFile(m.file(id, "list"), nil, 0o600))
	}
	testkit.Must(t, m.cleanUp(authz.AsOperator(t.Context())))
	left, err := os.ReadDir(m.o.Dir)
	if err != nil || len(left) != 1 || left[0].Name() != "later.list" {
		t.Errorf("left are %v, %v, want only the list of the unreadable move", left, err)
	}
	if !strings.Contains(log.String(), m.table.Prefix+"later") {
		t.Errorf("the log does not name the record: %q", &log)
	}
}
