package cli

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// The peer reports problems by line, so empty lines are sent too.
func TestChangesKeepTheirLines(t *testing.T) {
	var sent strings.Builder
	_, err := writeChanges(&sent, strings.NewReader("first\r\n\r\n third \n"), change{Op: "pin"})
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
		faults, err := writeChanges(io.Discard, strings.NewReader(list), change{Op: op})
		if err != nil || len(faults) != want {
			t.Errorf("%s: got %+v, %v, want %d faults", op, faults, err, want)
		}
	}
}

func TestListsAreCheckedAsAWhole(t *testing.T) {
	for list, want := range map[string]string{
		`{"count":2,"rows":[{"cid":"bafkqaalb"}]}`: "nothing was changed: the list has only 1 of 2",
		"cid,size\nbafkqaalb,1":                    "fields of the list: size",
	} {
		var said strings.Builder
		s := &session{bar: &progress{}}
		s.Stdin, s.Stderr = strings.NewReader(list), &said
		if _, err := readWholeList(s); !strings.Contains(fmt.Sprint(&said, err), want) {
			t.Errorf("%s: got %q, %v, want %q", list, &said, err, want)
		}
	}
}

func TestImportAdoptsOtherLists(t *testing.T) {
	for text, want := range map[string]bool{
		"cid,name\nbafkqaalb,x": true,
		`{"cid":"bafkqaalb"}`:   true,
		`{"underlay_backup":2}`: false,
		"\x1f\x8b\x08":          false,
		`{"cid":"bafkqaalb","type":"pin","max_depth":-1,"replication_factor_min":-1,` +
			`"replication_factor_max":-1}`: false,
	} {
		dir := testkit.TempTree(t, map[string]string{"list": text})
		if _, got := otherList(filepath.Join(dir, "list")); got != want {
			t.Errorf("%q: got %t", text, got)
		}
	}
}
