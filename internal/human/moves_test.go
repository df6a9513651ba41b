package human

import (
	"testing"

	"github.com/underlay/underlay/api"
)

// A move that has ended early does not know whether its source has pins.
func TestMoveWithoutPins(t *testing.T) {
	for state, want := range map[string]string{
		api.MoveDone:    "no pins",
		api.MoveFailed:  "nothing moved",
		api.MoveStopped: "nothing moved",
	} {
		if got := Move(api.MoveStatus{State: state}); got != want {
			t.Errorf("%s: got %q, want %q", state, got, want)
		}
	}
}
