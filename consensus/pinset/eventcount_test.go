package pinset

import (
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/underlay/underlay/test/testkit"
)

// Entries have one event or several, and the oldest events are removed one by one.
func TestCountEvents(t *testing.T) {
	m, err := Open(Options{FS: vfs.NewMem(), Dir: "state", Logger: slog.New(slog.DiscardHandler)})
	testkit.Must(t, err)
	defer m.Close()
	stored := []Position{{2, 1}, {2, 2}, {2, 3}, {3, 1}, {5, 1}, {6, 1}, {6, 2}, {9, 1}}
	for _, p := range stored {
		testkit.Must(t, m.db.Set(eventKey(p), nil, pebble.NoSync))
	}
	for i, p := range stored {
		if n, err := m.countEvents(); err != nil || n != uint64(len(stored)-i) {
			t.Errorf("%d events, %v; want %d", n, err, len(stored)-i)
		}
		testkit.Must(t, m.db.DeleteRange([]byte{keyEvent}, append(eventKey(p), 0), pebble.NoSync))
	}
	if n, err := m.countEvents(); err != nil || n != 0 {
		t.Errorf("%d events, %v; want none", n, err)
	}
}
