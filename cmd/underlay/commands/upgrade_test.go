package commands

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/consensus/capability"
)

// A peer of the previous release reports the finish of its own upgrade.
func TestFinishThroughOldPeerFails(t *testing.T) {
	for to, want := range map[string]int{
		capability.PreviousRelease: cli.ExitFailed, capability.CurrentRelease: 0,
	} {
		stdout, stderr, code := command(t, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"to":%q,"finished":true}`, to)
		}, "upgrade", "finish")
		if code != want {
			t.Errorf("a peer of %s: exit code %d, %q, %q", to, code, stdout, stderr)
		}
	}
}
