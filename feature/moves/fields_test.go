package moves

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// adoptLine returns the pin that an adoption makes of an entry's line in a list.
func adoptLine(t *testing.T, e *pinlist.Entry) (adopted clusterapi.Pin) {
	t.Helper()
	line, err := json.Marshal(e)
	testkit.Must(t, err)
	testkit.Must(t, pinlist.Read(bytes.NewReader(line), clusterapi.PinOptions{},
		func(e pinlist.Entry) error {
			root, err := e.Root()
			adopted = pinOf(root, e)
			return err
		}))
	return adopted
}

// Package pinmerge decides which options an export has and an adoption takes. No other step on the
// way may lose one.
func TestListsKeepEveryFieldOfAPin(t *testing.T) {
	pin := pintest.Filled(t, 4)
	s := &selection{run: &run{Moves: newIdleRig(t).Moves}}
	testkit.Must(t, s.addClaims(backup.Pin{Pin: pin, Claims: []backup.Claim{{}}}))
	if len(s.entries) != 1 {
		t.Fatalf("the export has %d entries, want 1", len(s.entries))
	}
	whole := &pinlist.Entry{Cid: pin.Cid.String(), PinOptions: pin.PinOptions,
		Timestamp: pin.Timestamp}
	for name, c := range map[string]struct {
		entry *pinlist.Entry
		want  clusterapi.PinOptions
	}{
		"an export":               {s.entries[0], pinmerge.Export(pin.PinOptions)},
		"a list with all options": {whole, pinmerge.Import(pin.PinOptions)},
	} {
		want := clusterapi.PinWithOpts(pin.Cid, c.want)
		want.Timestamp = pin.Timestamp
		adopted := adoptLine(t, c.entry)
		for _, field := range pintest.Fields() {
			if got, want := pintest.Field(adopted, field), pintest.Field(want, field); !reflect.DeepEqual(
				got, want) {
				t.Errorf("%s: %s is %#v, want %#v", name, field, got, want)
			}
		}
	}
}
