package records_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
)

type fruit struct {
	Colour string `json:"colour,omitempty"`
}

// A table returns what was stored, and a change on an old revision conflicts.
func TestTable(t *testing.T) {
	state := lone.Open(t, t.TempDir())
	sealer, err := seal.New(bytes.Repeat([]byte{1}, 32))
	if err != nil {
		t.Fatal(err)
	}
	form := records.JSON[fruit](3)
	for name, table := range map[string]records.Table[fruit]{
		"open":   {State: state, Prefix: "open/", Codec: form},
		"sealed": {State: state, Prefix: "sealed/", Codec: form, Sealer: sealer},
	} {
		t.Run(name, func(t *testing.T) {
			ctx := authz.AsOperator(t.Context())
			set := func(r records.Record[fruit]) error {
				return records.Commit(ctx, state, table.Set(r))
			}
			none, err := table.Get(ctx, "apple")
			if err != nil || none.Revision != 0 || none.ID != "apple" {
				t.Fatalf("an absent record: %+v, %v", none, err)
			}
			none.Value = fruit{"red"}
			testkit.Must(t, set(none))
			if err := set(none); !errors.Is(err, consensus.ErrConflict) {
				t.Errorf("stored over a newer record: %v", err)
			}
			testkit.Must(t, set(records.Record[fruit]{ID: "pear"}))
			value, err := state.Value(ctx, table.Prefix+"apple")
			if visible := bytes.Contains(value.Data, []byte("red")); err != nil || visible != (name == "open") {
				t.Errorf("the stored form is %q, %v", value.Data, err)
			}
			later := pinset.SetValueOp(table.Prefix+"later", []byte(`{"version":4}`))
			testkit.Must(t, records.Commit(ctx, state, later))
			if all, err := table.All(ctx); err == nil || all != nil {
				t.Errorf("all, with an unreadable record: %+v, %v", all, err)
			}
			var skipped []string
			all, err := table.Readable(ctx, func(u records.UnreadableRecord) {
				skipped = append(skipped, u.ID)
			})
			if err != nil || !slices.Equal(skipped, []string{"later"}) || len(all) != 2 ||
				all[0].Value.Colour != "red" {
				t.Fatalf("readable: %+v, without %v, %v", all, skipped, err)
			}
			testkit.Must(t, records.Commit(ctx, state, table.Delete(all[0])))
			if gone, err := table.Get(ctx, "apple"); err != nil || gone.Revision != 0 {
				t.Errorf("a deleted record: %+v, %v", gone, err)
			}
		})
	}
}

// The form of JSON stays the same, because stored data has it.
func TestStoredForm(t *testing.T) {
	for _, test := range []struct {
		version int
		value   fruit
		want    string
	}{
		{0, fruit{"red"}, `{"colour":"red"}`},
		{1, fruit{"red"}, `{"version":1,"colour":"red"}`},
		{1, fruit{}, `{"version":1}`},
	} {
		if got, err := records.JSON[fruit](test.version).Encode(test.value); err != nil ||
			string(got) != test.want {
			t.Errorf("version %d of %+v: %s, %v, want %s", test.version, test.value, got, err, test.want)
		}
	}
}

// Follow calls its function after every change, and again after a failure.
func TestFollow(t *testing.T) {
	state := lone.Open(t, t.TempDir())
	table := records.Table[fruit]{State: state, Prefix: "fruit/", Codec: records.JSON[fruit](1)}
	ctx, cancel := context.WithCancel(authz.AsOperator(t.Context()))
	seen := make(chan []string, 100)
	failed, done := false, make(chan error, 1)
	go func() {
		done <- records.Follow(ctx, state, "fruit", slog.New(slog.DiscardHandler), "test", loops.Quick,
			func(ctx context.Context) error {
				if !failed {
					failed = true
					return errors.New("once")
				}
				all, err := table.All(consensus.WithStale(ctx))
				var ids []string
				for _, r := range all {
					ids = append(ids, r.ID)
				}
				seen <- ids
				return err
			})
	}()
	for i, id := range []string{"a", "b"} {
		testkit.Must(t, records.Commit(ctx, state, table.Put(id, fruit{})))
		want := []string{"a", "b"}[:i+1]
		testkit.Eventually(t, 20*time.Second, "the change is seen", func() bool {
			select {
			case ids := <-seen:
				return slices.Equal(ids, want)
			default:
				return false
			}
		})
	}
	cancel()
	if err := <-done; err != nil {
		t.Errorf("follow: %v", err)
	}
}

// A value that cannot be encoded fails its commit, and the other operations with it.
func TestUnencodable(t *testing.T) {
	state := lone.Open(t, t.TempDir())
	table := records.Table[time.Time]{State: state, Prefix: "at/", Codec: records.JSON[time.Time](0)}
	now := time.Now()
	err := records.Commit(authz.AsOperator(t.Context()), state, table.Put("near", now),
		table.Set(records.Record[time.Time]{ID: "far", Value: now.AddDate(10_000, 0, 0)}))
	if _, ok := errors.AsType[*json.MarshalerError](err); !ok {
		t.Errorf("got %v, want the error of the codec", err)
	}
	if all, err := table.All(authz.AsOperator(t.Context())); len(all) > 0 || err != nil {
		t.Errorf("stored %v, %v, want nothing", all, err)
	}
}
