package human

import (
	"testing"

	wire "github.com/underlay/underlay/api"
)

// A move that has ended early does not know whether its source has pins.
func TestMoveWithoutPins(t *testing.T) {
	for state, want := range map[string]string{
		wire.MoveDone:    "no pins",
		wire.MoveFailed:  "nothing moved",
		wire.MoveStopped: "nothing moved",
	} {
		if got := Move(wire.MoveStatus{State: state}); got != want {
			t.Errorf("%s: got %q, want %q", state, got, want)
		}
	}
}
