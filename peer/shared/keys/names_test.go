package keys

import (
	"context"
	"testing"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit/lone"
)

// countedLists counts the listings of values.
type countedLists struct {
	records.State
	lists int
}

func (c *countedLists) Values(ctx context.Context, prefix string) ([]pinset.Value, error) {
	c.lists++
	return c.State.Values(ctx, prefix)
}

// A key that a command has just read is found without a search. Changes through other peers are
// seen all the same.
func TestByID(t *testing.T) {
	state := &countedLists{State: lone.Open(t, t.TempDir())}
	here, elsewhere := newKeys(t, state), newKeys(t, state).open(t)
	key, err := keyOf("", put(t, elsewhere, "first"))
	if err != nil {
		t.Fatal(err)
	}
	want := func(when, keyName string, lists int) {
		t.Helper()
		state.lists = 0
		got, err := here.ByID(t.Context(), key.Name)
		if err != nil || got.KeyName != keyName || (got.Private == nil) != (keyName == "") ||
			state.lists != lists {
			t.Errorf("%s: got %q after %d listings, %v", when, got.KeyName, state.lists, err)
		}
	}
	remove := func(keyName string) {
		t.Helper()
		if err := elsewhere.Delete(keyName); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := here.open(t).Get("first"); err != nil {
		t.Fatal(err)
	}
	want("after a read", "first", 0)

	remove("first")
	put(t, elsewhere, "first")
	if err := elsewhere.Put("second", key.Private); err != nil {
		t.Fatal(err)
	}
	want("after another key has taken its name", "second", 1)
	want("after a search", "second", 0)
	remove("second")
	want("after its removal", "", 1)
}
