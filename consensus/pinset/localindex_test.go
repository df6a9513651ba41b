package pinset

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/test/testkit/pintest"
)

// Pins are ordered by date, even if an earlier build without this index has written the state.
func TestScanByDate(t *testing.T) {
	dir := t.TempDir()
	m := testMachine(t, dir)
	want := []string{"1980", "1999", "2020", "2021"}
	for i, year := range []int{2021, 1980, 2020, 1999} {
		p := pintest.Plain(i)
		p.Name, p.Timestamp = fmt.Sprint(year), time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
		index := uint64(i + 1)
		m.Apply(command(t, index, 1, index, PinOp(p)))
	}
	if got, _ := scanNames(t, m, Query{ByDate: true, Limit: 3}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	err := errors.Join(m.db.DeleteRange([]byte{keyDate}, []byte{keyDate + 1}, pebble.NoSync),
		m.db.Delete([]byte(metaLocal), pebble.NoSync), m.Close())
	if err != nil {
		t.Fatal(err)
	}
	m = testMachine(t, dir)
	if got, _ := scanNames(t, m, Query{ByDate: true}); !slices.Equal(got, want) {
		t.Errorf("after an earlier build: got %q, want %q", got, want)
	}
	verify(t.Context(), t, m)
}
