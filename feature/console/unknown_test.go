package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
)

// A path that cannot be read does not count as missing.
func TestFailedReadsOfFolders(t *testing.T) {
	failing := func(path string, answers int) *fake {
		tree := map[string]int{"/a": 1}
		return &fake{commands: commands{tree: tree, unreadable: path, answers: answers}}
	}
	w := post(newConsole(t, failing("/a", 1)), "/ui/files/move", "application/x-www-form-urlencoded",
		strings.NewReader("path=/a&to=b"))
	if w.Code != http.StatusInternalServerError {
		t.Errorf("a move that may have left a copy: %d", w.Code)
	}
	w = get(newConsole(t, failing("/", 0)), "/ui/pins?q=a")
	if !strings.Contains(w.Body.String(), "did not cover all folders") {
		t.Error("a search that has left out the files looks complete")
	}
	f := &fake{pins: &fakePins{away: true},
		names: names{all: []api.Name{{IPNS: "k51", Versions: []api.Version{{Cid: exampleCID}}}}}}
	if w := get(newConsole(t, f), "/ui/names/k51?path=/a"); w.Code != http.StatusServiceUnavailable {
		t.Errorf("a path in a folder whose holders are away: %d", w.Code)
	}
}
