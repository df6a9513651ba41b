package files

import (
	"context"
	"errors"
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// A member that becomes an edge keeps the tree while it votes, and until others confirm theirs.
func TestEdgeGivesUpTheTree(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	member := r.another()
	testkit.Must(t, r.put(ctx, "a", "one"))
	testkit.Must(t, member.followAll(ctx))
	confirmed := true
	restart := func(change func(*Options)) {
		testkit.Must(t, member.Close())
		o := member.opts
		o.HeldElsewhere = func(context.Context) bool { return confirmed }
		change(&o)
		member = open(t, o)
	}
	expect := func(when string, spared bool) {
		t.Helper()
		if got := member.spares("one"); got != spared {
			t.Fatalf("%s the file is spared: %v, want %v", when, got, spared)
		}
	}

	restart(func(o *Options) { o.Edge = true })
	testkit.Must(t, member.edgeStep(ctx))
	expect("with a vote", true)

	restart(func(o *Options) { o.ID = "no voter" })
	confirmed = false
	if err := member.edgeStep(ctx); !errors.Is(err, errUnconfirmed) {
		t.Errorf("got %v, want %v", err, errUnconfirmed)
	}
	expect("before the confirmation", true)
	confirmed = true
	testkit.Must(t, member.edgeStep(ctx))
	expect("after the confirmation", false)

	confirmed = false
	restart(func(*Options) {})
	testkit.Must(t, r.put(ctx, "b", "two"))
	testkit.Must(t, errors.Join(member.edgeStep(ctx), member.CatchUp(ctx)))
	expect("after a restart", false)

	restart(func(o *Options) { o.Edge = false })
	testkit.Must(t, member.followAll(ctx))
	if !member.spares("one") || !member.spares("two") {
		t.Error("a member that stores again does not hold the tree")
	}
}
