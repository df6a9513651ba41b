package commands

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// A peer reports each file at once, and a refusal of the pin afterwards.
func TestAddPrintsOnlyWhatIsAcknowledged(t *testing.T) {
	const root = "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354"
	file := filepath.Join(testkit.TempTree(t, map[string]string{"a": "a"}), "a")
	for _, refusal := range []string{"", "no peer has room"} {
		peer := func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // the command reports a failure
			if r.URL.Path != "/add" {
				w.WriteHeader(http.StatusNotFound)
				return
			}
			w.Header().Set("Trailer", "X-Stream-Error")
			fmt.Fprintf(w, `{"name":"a","cid":%q}`+"\n", root)
			w.Header().Set("X-Stream-Error", refusal)
		}
		for _, form := range []string{"--recursive", "--quiet", "--json", "--format=car"} {
			stdout, stderr, code := command(t, peer, "add", form, file)
			accepted := refusal == ""
			if (code == 0) != accepted || strings.Contains(stdout, root) != accepted ||
				!strings.Contains(stderr, refusal) {
				t.Errorf("%s, refusal %q: exit code %d, %q, %q", form, refusal, code, stdout, stderr)
			}
		}
	}
}

func TestAddRefusesVersion1WithoutRawLeaves(t *testing.T) {
	file := filepath.Join(testkit.TempTree(t, map[string]string{"a": "a"}), "a")
	for flags, refused := range map[string]bool{"--cid-version=1 --raw-leaves=false": true,
		"--cid-version=1 --raw-leaves": false, "--cid-version=1": false, "--raw-leaves=false": false} {
		_, stderr, code := command(t, http.NotFound, strings.Fields("add "+flags+" "+file)...)
		if (code == 2 && strings.Contains(stderr, `"ipfs add"`)) != refused {
			t.Errorf("%s: %q", flags, stderr)
		}
	}
}
