package backupscli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestALostPeerPromisesNothing(t *testing.T) {
	_, stderr, code := command(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, `{"id":"1","kind":"backup","peer":"a","state":"running"}`)
	}, "backup")
	if code == 0 || !strings.Contains(stderr, "the result of the backup is unknown") {
		t.Errorf("exit code %d, %q", code, stderr)
	}
}
