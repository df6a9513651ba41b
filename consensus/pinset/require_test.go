package pinset

import (
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"
)

// A requirement fails after exactly the changes that it covers, whether those are in the store or
// still in the batch. It writes nothing.
func TestRequirements(t *testing.T) {
	set := func(key string) Op { return SetValueOp(key, []byte("data")) }
	read := []Value{{Key: "a/1", Revision: 1}, {Key: "a/2", Revision: 2}}
	key, absent := RequireOp("a/1", 1), RequireOp("a/3", 0)
	prefix, empty := RequirePrefixOp("a/", read), RequirePrefixOp("c/", nil)
	for name, row := range map[string]struct {
		requirement Op
		meanwhile   []Op
		want        error
	}{
		"a key, others change":       {key, []Op{set("a/2"), set("a/10")}, nil},
		"a key is rewritten":         {key, []Op{set("a/1")}, ErrConflict},
		"a key is deleted":           {key, []Op{DelValueOp("a/1")}, ErrConflict},
		"a key stays absent":         {absent, []Op{set("a/30")}, nil},
		"a key appears":              {absent, []Op{set("a/3")}, ErrConflict},
		"the same requirement":       {key, []Op{key, prefix}, nil},
		"a prefix, others change":    {prefix, []Op{set("a"), set("a0"), DelValueOp("b/1")}, nil},
		"a prefix, after a read":     {prefix, []Op{key}, nil},
		"a prefix gains a value":     {prefix, []Op{set("a/3")}, ErrConflict},
		"its oldest is rewritten":    {prefix, []Op{set("a/1")}, ErrConflict},
		"its oldest is deleted":      {prefix, []Op{DelValueOp("a/1")}, ErrConflict},
		"one comes, and one goes":    {prefix, []Op{DelValueOp("a/1"), set("a/0")}, ErrConflict},
		"one comes and goes":         {prefix, []Op{set("a/3"), DelValueOp("a/3")}, nil},
		"a failed call has written":  {prefix, []Op{set("a/3"), DelValueOp("missing")}, nil},
		"a prefix stays empty":       {empty, []Op{set("c")}, nil},
		"an empty prefix gets a key": {empty, []Op{set("c/é")}, ErrConflict},
	} {
		for stored := range 4 { // the number of entries that are applied before the last batch
			t.Run(fmt.Sprint(name, "/", stored), func(t *testing.T) {
				m := testMachine(t, t.TempDir())
				logs := []*raft.Log{command(t, 1, 1, 1, set("a/1"), set("b/1")),
					command(t, 2, 1, 2, set("a/2")), atomicCommand(t, true, 3, 1, 3, row.meanwhile...),
					atomicCommand(t, true, 4, 1, 4, set("effect"), row.requirement)}
				m.ApplyBatch(logs[:stored])
				replies := m.ApplyBatch(logs[stored:])
				if got := results(t, replies[len(replies)-1], 2)[1]; !errors.Is(got, row.want) {
					t.Errorf("got %v, want %v", got, row.want)
				}
				if _, err := m.Value(t.Context(), "effect"); (err == nil) != (row.want == nil) {
					t.Errorf("reading the effect of the call: got %v", err)
				}
				if v, _ := m.Value(t.Context(), row.requirement.Value.Key); v.Revision == 4 {
					t.Error("the requirement has written its key")
				}
			})
		}
	}
}

// A repeated entry keeps its outcome, although its requirement no longer holds.
func TestRepeatedRequirement(t *testing.T) {
	m := testMachine(t, t.TempDir())
	for index := range uint64(2) {
		entry := atomicCommand(t, true, index+1, 1, 1, RequirePrefixOp("a/", nil), SetValueOp("a/1", nil))
		if errs := results(t, m.Apply(entry), 2); errors.Join(errs...) != nil {
			t.Errorf("attempt %d: got %v", index, errs)
		}
	}
}

func TestUselessRequirementsAreRefused(t *testing.T) {
	for name, row := range map[string]struct {
		atomic bool
		op     Op
	}{
		"not atomic":  {false, RequireOp("key", 1)},
		"no key":      {true, RequirePrefixOp("", nil)},
		"no revision": {true, Op{Kind: OpRequire, Value: Value{Key: "key"}}},
	} {
		if _, err := EncodeCall(row.atomic, row.op); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: got %v, want ErrInvalid", name, err)
		}
	}
}

// goldenRequire is an entry with each form of a requirement.
func goldenRequire(t testing.TB) []byte {
	t.Helper()
	call, err := EncodeCall(true, RequireOp("space/key", 300), RequireOp("absent", 0),
		RequirePrefixOp("space/", []Value{{Revision: 7}, {Revision: 5}}), RequirePrefixOp("empty/", nil))
	if err != nil {
		t.Fatal(err)
	}
	return EncodeEntry(ClientID{1, 2, 3}, 302, call)
}

func TestRequireEntryGolden(t *testing.T) {
	golden(t, "entry-require-v1", goldenRequire(t))
	e, err := decodeEntry(goldenRequire(t))
	if err != nil {
		t.Fatal(err)
	}
	var got string
	for _, op := range e.calls[0].ops {
		got += fmt.Sprintln(op.Kind, op.Value.Key, op.revision, op.isPrefix, op.count)
	}
	want := "8 space/key 300 false 0\n8 absent 0 false 0\n8 space/ 7 true 2\n8 empty/ 0 true 0\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
