package commands

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// --missing-copies lists a pin with a missing copy in every state, and no other pin.
func TestPinsWithMissingCopies(t *testing.T) {
	const both, onlyA, gone = `["a","b"]`, `["a"]`, `["x","y"]`
	for _, test := range []struct {
		a, b, holders string
		minimum       int
		held          string // empty: not listed
	}{
		{"pinned", "pinned", both, 0, ""},
		{"pinned", "pinned", "[]", 0, ""},
		{"pinned", "cluster_error", onlyA, 0, ""},
		{"sharded", "sharded", "[]", 0, ""},
		{"pinning", "pinning", both, 0, "0/2"},
		{"pinned", "pin_queued", both, 0, "1/2"},
		{"pinned", "pin_error", both, 0, "1/2"},
		{"cluster_error", "cluster_error", both, 0, "0/2"},
		{"pinned", "cluster_error", "[]", 0, "1/2"},
		{"remote", "remote", gone, 0, "0/2"},
		{"pinned", "remote", onlyA, 2, "1/2"},
	} {
		stdout, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/pins" || r.FormValue("filter") != "" {
				t.Errorf("unexpected %s", r.URL)
			}
			fmt.Fprintf(w, `{"cid":"bafkqaaa","allocations":%s,"minimum":%d,"peer_map":`+
				`{"a":{"status":%q},"b":{"status":%q}}}`+"\n", test.holders, test.minimum, test.a, test.b)
		}, "pin", "ls", "--missing-copies")
		if listed := strings.Contains(stdout, "bafkqaaa"); code != 0 || listed != (test.held != "") ||
			!strings.Contains(stdout, test.held) {
			t.Errorf("%+v: exit code %d, %q, %q", test, code, stdout, stderr)
		}
	}
}
