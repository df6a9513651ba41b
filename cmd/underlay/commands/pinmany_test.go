package commands

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/testkit"
)

// The peer reports problems by line, so empty lines are sent too.
func TestChangesKeepTheirLines(t *testing.T) {
	var sent strings.Builder
	_, err := writeChanges(&sent, strings.NewReader("first\r\n\r\n third \n"), bulkChange{Op: "pin"})
	lines := strings.Split(sent.String(), "\n")
	if err != nil || len(lines) != 4 || lines[1] != "" ||
		!strings.Contains(lines[0], `"first"`) || !strings.Contains(lines[2], `"third"`) {
		t.Errorf("sent %q, %v", lines, err)
	}
}

// The table of "pin ls" has a rounded expiry, which only a pin needs.
func TestUnpinNeedsNoOptions(t *testing.T) {
	const list = "bafkqaalb  x  recursive  2  1s ago  in 3d\n/my.car\n"
	for op, want := range map[string]int{"pin": 2, "unpin": 1} {
		found, err := writeChanges(io.Discard, strings.NewReader(list), bulkChange{Op: op})
		if err != nil || len(found.faults) != want {
			t.Errorf("%s: got %+v, %v, want %d faults", op, found, err, want)
		}
	}
}

// pinMany runs "pin add -" against a peer that calls arrived for each change. It returns all that
// the command has said.
func pinMany(t *testing.T, list io.Reader, arrived func()) string {
	peer := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		for changes := bufio.NewScanner(r.Body); changes.Scan(); {
			arrived()
		}
	}))
	defer peer.Close()
	api, err := client.New(client.Options{URL: peer.URL})
	testkit.Must(t, err)
	var said strings.Builder
	s := cli.NewSession(cli.Environment{Stdin: list, Stdout: io.Discard, Stderr: &said}, api)
	err = changeMany(t.Context(), s, s.API.Bulk, "pin", nil, false)
	return fmt.Sprint(&said, err)
}

func TestFaultsAndNotesOfLists(t *testing.T) {
	for list, want := range map[string]string{
		`{"count":2,"rows":[{"cid":"bafkqaalb"}]}`: "nothing was changed: the list has only 1 of 2",
		`["bafkqaalb"`:                   "nothing was changed: the list does not end",
		`[{"cid":"bafkqaalb","size":1}]`: "fields of the list: size",
		"cid,size\nbafkqaalb,1":          "fields of the list: size",
	} {
		var changed atomic.Bool
		said := pinMany(t, strings.NewReader(list), func() { changed.Store(true) })
		if !strings.Contains(said, want) || changed.Load() == strings.HasPrefix(want, "nothing") {
			t.Errorf("%s: got %q, changed: %t, want %q", list, said, changed.Load(), want)
		}
	}
}

// Any of the further columns may be the name, so the line is not pinned.
func TestColumnsNeedAHeader(t *testing.T) {
	said := pinMany(t, strings.NewReader("bafkqaalb\tx\t3"), func() { t.Error("the line is sent") })
	if !strings.Contains(said, "needs a header") {
		t.Errorf("got %q, want an error about the header", said)
	}
}

// The input stays open until the peer has a change, as that of "tail -f" does.
func TestLinesAreAppliedAsTheyCome(t *testing.T) {
	for _, line := range []string{"bafkqaalb\n", `{"cid":"bafkqaalb"}` + "\n"} {
		open, producer := io.Pipe()
		limit := time.AfterFunc(10*time.Second, func() { _ = producer.Close() })
		list := io.MultiReader(strings.NewReader(strings.Repeat(line, 100)), open)
		pinMany(t, list, func() { _ = producer.Close() })
		if !limit.Stop() {
			t.Errorf("%q: nothing was sent before the end of the input", line)
		}
	}
}
