package replication

import (
	"context"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
	"github.com/underlay/underlay/test/testkit/pintest"
)

func openPolicy(t *testing.T) (context.Context, *Policy) {
	state := lone.Open(t, t.TempDir())
	<-state.Ready(t.Context())
	return authz.AsOperator(t.Context()), New(state, exactly(-1))
}

// event is a command if it has no members, and otherwise their common setting.
type event struct {
	copies  int
	members []int
	outcome Outcome
	want    int // the default afterwards
}

func (e event) happen(ctx context.Context, p *Policy) (Outcome, error) {
	if e.members == nil {
		return Unchanged, p.Change(ctx, exactly(e.copies), func(*Pace) {})
	}
	var ids []peer.ID
	for _, n := range e.members {
		ids = append(ids, pintest.Peer(n))
	}
	return p.Adopt(ctx, func(context.Context) (Setting, error) {
		return Setting{exactly(e.copies), ids}, nil
	})
}

func TestSettingsAndCommands(t *testing.T) {
	first, mixed, replaced := []int{1, 2}, []int{2, 3}, []int{3, 4}
	for name, events := range map[string][]event{
		"the members change their setting": {{3, first, Unchanged, 3}, {2, mixed, Adopted, 2},
			{2, mixed, Unchanged, 2}, {-1, mixed, Adopted, -1}},
		"the members differ": {{3, first, Unchanged, 3}, {0, first, Unchanged, 3}},
		"replacements have fewer": {{3, first, Unchanged, 3}, {2, replaced, Overruled, 3},
			{2, replaced, Unchanged, 3}},
		"replacements have fewer than all": {{-1, first, Unchanged, -1}, {9, replaced, Overruled, -1}},
		"replacements have more":           {{2, first, Unchanged, 2}, {3, replaced, Adopted, 3}},
		"replacements change their setting later": {{3, first, Unchanged, 3},
			{3, replaced, Unchanged, 3}, {2, replaced, Adopted, 2}},
		"a command stays": {{2, first, Unchanged, 2}, {4, nil, Unchanged, 4}, {2, first, Unchanged, 4},
			{3, first, Overruled, 4}, {-1, replaced, Overruled, 4}, {4, replaced, Unchanged, 4}},
		"a command comes first": {{4, nil, Unchanged, 4}, {2, first, Unchanged, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, p := openPolicy(t)
			for i, e := range events {
				outcome, err := e.happen(ctx, p)
				testkit.Must(t, err)
				rules, err := p.All(ctx)
				testkit.Must(t, err)
				if outcome != e.outcome || rules.Default != exactly(e.want) {
					t.Fatalf("after event %d: outcome %d and %s copies, want %+v", i, outcome, rules.Default, e)
				}
			}
		})
	}
}

func TestOwnCopies(t *testing.T) {
	ctx, p := openPolicy(t)
	album, other := authz.ClaimPrefix("albums")+"1", authz.ClaimPrefix("albums")+"2"
	for _, step := range []struct{ set, want Copies }{
		{Copies{2, 3}, Copies{2, 3}}, {exactly(1), exactly(1)}, {Copies{}, exactly(-1)},
	} {
		ops, err := p.SetOwnCopies(ctx, album, step.set)
		testkit.Must(t, err)
		testkit.Must(t, records.Commit(ctx, p.state, ops...))
		one, err := p.RulesFor(ctx, album)
		testkit.Must(t, err)
		all, err := p.All(ctx)
		testkit.Must(t, err)
		if one.DefaultOf(album) != step.want || all.DefaultOf(album) != step.want ||
			all.DefaultOf(other) != exactly(-1) {
			t.Errorf("after setting %s: got %+v and %+v", step.set, one, all)
		}
	}
}

func TestImpossibleCopiesChangeNothing(t *testing.T) {
	ctx, p := openPolicy(t)
	for _, c := range []Copies{{0, 2}, {2, 0}, {3, 2}, {-1, 2}, {2, -1}, {-2, -2}} {
		if _, err := p.SetOwnCopies(ctx, authz.ClaimPrefix("albums")+"1", c); err == nil {
			t.Errorf("%d to %d copies are accepted for a resource", c.Min, c.Max)
		}
		if err := p.Change(ctx, c, func(pace *Pace) { pace.Balance = false }); err == nil {
			t.Errorf("%d to %d copies are accepted as the default", c.Min, c.Max)
		}
	}
	if pace, err := p.Pace(ctx); err != nil || pace != DefaultPace() {
		t.Errorf("got the pace %+v, %v; want the default", pace, err)
	}
}

// countedState counts the reads of single values.
type countedState struct {
	records.State
	reads int
}

func (s *countedState) Value(ctx context.Context, key string) (pinset.Value, error) {
	s.reads++
	return s.State.Value(ctx, key)
}

// Writes read the default once after each change, and never use an outdated one.
func TestDefaultIsReadOncePerChange(t *testing.T) {
	ctx, changer := openPolicy(t)
	state := &countedState{State: changer.state}
	p := New(state, exactly(-1))
	for changes, copies := range []int{2, 3, -1} {
		testkit.Must(t, changer.Change(ctx, exactly(copies), func(*Pace) {}))
		testkit.Must(t, state.Barrier(ctx))
		for range 3 {
			rules, err := p.RulesFor(ctx, "")
			testkit.Must(t, err)
			if rules.Default != exactly(copies) || state.reads != changes+1 {
				t.Errorf("got %v after %d reads, want %d after %d", rules.Default, state.reads, copies,
					changes+1)
			}
		}
	}
}
