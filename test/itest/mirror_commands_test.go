package itest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

func testMirrorCommands(t *testing.T, c *Cluster) {
	u := c.shell()
	cid := c.Peers[0].mustAdd(t, testkit.RandomBytes(4096), "cid-version=1&pin=false")
	released := make(chan struct{})
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-released
		if r.URL.Path == "/broken" {
			fmt.Fprint(w, `{"\u001b[2J":"x"}`)
			return
		}
		fmt.Fprintf(w, "art:\n  cat: %s\n", cid)
	}))
	defer source.Close()
	release := sync.OnceFunc(func() { close(released) })
	defer release()

	u.expect(0, "mirror art keeps up to 1.0 MiB of "+source.URL, "mirror", source.URL, "--name=art",
		"--max=1MiB", "--no-wait")
	u.says("status", "Mirror  art is refreshing: holds nothing of the source; never refreshed")
	release()
	u.expect(0, "art is complete: holds 4.0 KiB (100%)", "mirror", source.URL)
	u.says("pin ls", "mirror art: art/cat")
	for limit, note := range map[string]string{"1KiB": "only a part", "1000TB": "may fill the peers"} {
		if out := u.run("", "mirror", source.URL, "--max="+limit); !strings.Contains(out.stderr, note) {
			t.Errorf("with the limit %s: got %+v, want %q", limit, out, note)
		}
	}
	u.expect(0, "up to 2.0 MiB", "mirrors", "set", "art", "--max=2MiB")
	u.says("mirrors ls --json", `"max":2097152`)
	u.says("status --json", `"mirrors":[{"name":"art"`)

	broken := "mirror --name=broken --max=1MiB " + source.URL + "/broken"
	u.expect(1, "The mirror stays and retries", strings.Fields(broken)...)
	for _, command := range []string{broken, "mirrors ls", "status"} {
		out := u.run("", strings.Fields(command)...)
		if text := out.stdout + out.stderr; !strings.Contains(text, "[2J") ||
			strings.Contains(text, "\x1b") {
			t.Errorf("%s: got %q, want the problem without control characters", command, text)
		}
	}

	u.expect(0, "removed art\nremoved broken\n", "mirrors", "rm", "art", "broken")
	u.expect(3, "art", "mirrors", "set", "art")
	if text := u.must("status"); strings.Contains(text, "Mirror ") {
		t.Errorf("status without mirrors:\n%s", text)
	}
}

// The refusal and the status of a pin that fits on no peer name the command that holds a part.
func TestOversizedPinSuggestsAMirror(t *testing.T) {
	t.Parallel()
	origin := Start(t, "--peers", "1").Peers[0]
	// A peer can exceed storage.max by the blocks that it is writing, and it fetches 8 MiB at once.
	cid := origin.mustAdd(t, testkit.Noise(1, 24<<20), "")
	c := Start(t, "--peers", "1", "--config", settingsFile(t,
		fmt.Sprintf("storage.max: 4MiB\nfetch.gateways: [%q]\n", origin.Gateway)))
	u, want := c.shell(), "mirror "+cid
	_, err := c.Peers[0].RPC("pin/add", cid)
	if asRefusal(err) != nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got %v, want a refusal with %q", err, want)
	}
	u.must("pin", "add", cid)
	Eventually(t, time.Minute, func() error {
		if out := u.run("", "status", cid); !strings.Contains(out.stdout, want) {
			return fmt.Errorf("the status does not say %q: %+v", want, out)
		}
		return nil
	})
	u.must("pin", "rm", cid)
}
