package buckets

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// racedWrite stores an object, and calls meanwhile between the first decision and its commit. It
// returns the number of decisions.
func racedWrite(t *testing.T, b *Bucket, meanwhile func()) (decisions int, err error) {
	ctx, o := consensus.AsOperator(t.Context()), Object{Key: "key"}
	key, err := b.keyForNew(ctx, o)
	testkit.Must(t, err)
	store := b.storeStep(FromReader(strings.NewReader(b.Name)), key, &o.Content, false)
	err = b.commit(ctx, store, func(ctx context.Context, c *change) error {
		if err := c.checkNotExposed(o.Content); err != nil {
			return err
		}
		if _, err := c.push(ctx, Object{}, o); err != nil {
			return err
		}
		if decisions++; decisions == 1 {
			meanwhile()
		}
		return nil
	})
	return decisions, err
}

// writeRace is a change of a bucket during a write.
type writeRace struct {
	name      string
	kind      Kind
	meanwhile func(t *testing.T, ctx context.Context, b *Bucket)
	// The results of a write with a requirement, and of one that repairs.
	guarded, unguarded error
	promise            func(t *testing.T, ctx context.Context, b *Bucket)
}

func turnTo(kind Kind) func(*testing.T, context.Context, *Bucket) {
	return func(t *testing.T, ctx context.Context, b *Bucket) {
		testkit.Must(t, b.SetKind(ctx, kind))
		rewriteAll(t, b)
	}
}

func allHaveTheKind(t *testing.T, _ context.Context, b *Bucket) {
	rewriteAll(t, b)
	for _, o := range allVersions(t, b) {
		if b.isOtherKind(o) {
			t.Errorf("the %s bucket keeps %+v", b.Kind, o.Content)
		}
	}
}

func writeRaces() []writeRace {
	return []writeRace{
		{"removed", OnIPFS,
			func(t *testing.T, ctx context.Context, b *Bucket) { testkit.Must(t, b.Remove(ctx)) },
			ErrNoBucket, ErrNoBucket,
			func(t *testing.T, _ context.Context, b *Bucket) { isEmpty(t, b.s) }},
		{"closing", OnIPFS, // a peer that does not know of the finish has found it empty
			func(t *testing.T, ctx context.Context, b *Bucket) { testkit.Must(t, b.announceRemoval(ctx)) },
			nil, nil,
			func(t *testing.T, ctx context.Context, b *Bucket) {
				if records.Commit(ctx, b.s.o.State, b.s.buckets.Delete(b.record())) == nil {
					t.Error("the bucket was removed with an acknowledged object")
				}
			}},
		{"private", OnIPFS, turnTo(Private), ErrWentPrivate, nil, allHaveTheKind},
		{"on-ipfs", Private, turnTo(OnIPFS), nil, nil, allHaveTheKind},
		{"website", OnIPFS,
			func(t *testing.T, ctx context.Context, b *Bucket) {
				testkit.Must(t, b.setSite(ctx, func(s *Site) { s.On = true }))
			}, nil, nil,
			func(t *testing.T, ctx context.Context, b *Bucket) {
				if _, err := b.s.o.State.Value(ctx, siteNotes+b.Name); err != nil {
					t.Errorf("the leader has no note to publish the object: %v", err)
				}
			}},
	}
}

// A write keeps its promises if the bucket changes between its decision and its commit.
func TestWritesRaceWithTheirBucket(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), consensus.AsOperator(t.Context())
	peertest.AwaitFinish(t, s.o.State)
	for _, race := range writeRaces() { // the first one needs an empty store
		for _, upgrade := range peertest.Upgrades() {
			name := race.name + "-" + upgrade.Name
			t.Run(name, func(t *testing.T) {
				peertest.SetFinished(t, s.o.State, upgrade.Before)
				writer := s.Make(t, name, Settings{Kind: race.kind})
				other := *writer
				_, err := racedWrite(t, writer, func() {
					peertest.SetFinished(t, s.o.State, upgrade.After)
					race.meanwhile(t, ctx, &other)
				})
				want := race.unguarded
				if upgrade.Before {
					want = race.guarded
				}
				if !errors.Is(err, want) {
					t.Errorf("the write: got %v, want %v", err, want)
				}
				race.promise(t, ctx, &other)
			})
		}
	}
}

func TestWritesOfOtherKeysDoNotConflict(t *testing.T) {
	t.Parallel()
	s := OpenStore(t)
	peertest.AwaitFinish(t, s.o.State)
	for _, upgrade := range peertest.Upgrades() {
		peertest.SetFinished(t, s.o.State, upgrade.Before)
		b := s.Make(t, upgrade.Name, Settings{})
		decisions, err := racedWrite(t, b, func() {
			peertest.SetFinished(t, s.o.State, upgrade.After)
			put(t, b, Object{Key: "other"}, "other")
		})
		if decisions != 1 || err != nil {
			t.Errorf("%s: got %d decisions, %v, want one", upgrade.Name, decisions, err)
		}
	}
}

// An object that comes after a removal has found the bucket empty makes that removal fail.
func TestRemovalsRaceWithWrites(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), consensus.AsOperator(t.Context())
	peertest.AwaitFinish(t, s.o.State)
	for _, upgrade := range peertest.Upgrades() {
		for _, key := range []string{"", "short", strings.Repeat("k", stemBytes+1)} {
			peertest.SetFinished(t, s.o.State, upgrade.Before)
			b := s.Make(t, fmt.Sprint(upgrade.Name, len(key)), Settings{})
			_, leftLinks := b.recordKey(strings.Repeat("k", stemBytes))
			testkit.Must(t, s.commitOne(ctx, b.links().Put(leftLinks[0], struct{}{})))
			ops, err := b.requireEmpty(ctx)
			testkit.Must(t, err)
			peertest.SetFinished(t, s.o.State, upgrade.After)
			want := error(nil)
			if key != "" {
				put(t, b, Object{Key: key}, "text")
				want = consensus.ErrConflict
			}
			err = records.Commit(ctx, s.o.State, append(ops, s.buckets.Delete(b.record()))...)
			if !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", b.Name, err, want)
			}
		}
	}
}

func TestTidyingEndsAnInterruptedRemoval(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), consensus.AsOperator(t.Context())
	put(t, s.Make(t, "removed", Settings{}), Object{Key: "key"}, "text")
	testkit.Must(t, s.commitOne(ctx, pinset.DelValueOp(s.buckets.Prefix+"removed")))
	s.Make(t, "removed", Settings{})
	_, err := s.tidy(ctx)
	testkit.Must(t, err)
	isEmpty(t, s)
}

// The tidying finds the version of an unguarded writer that has died before its repair, for as long
// as there can be such writers.
func TestRecheckEndsAfterTheUpgrade(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), consensus.AsOperator(t.Context())
	peertest.AwaitFinish(t, s.o.State)
	for name, row := range map[string]struct {
		finished bool
		turned   time.Duration // after the finish
		want     bool
	}{
		"unfinished": {false, 2 * recheckFor, true},
		"just-after": {true, time.Minute, true},
		"long-after": {true, 2 * recheckFor, false},
	} {
		peertest.SetFinished(t, s.o.State, row.finished)
		s.o.Now = func() time.Time { return time.Now().Add(row.turned) }
		b := s.Make(t, name, Settings{})
		put(t, b, Object{Key: "missed"}, name)
		testkit.Must(t, b.SetKind(ctx, Private))
		testkit.Must(t, s.commitOne(ctx, pinset.DelValueOp(kindNotes+name)))
		testkit.Must(t, b.tidy(ctx))
		if _, err := s.o.State.Value(ctx, kindNotes+name); (err == nil) != row.want {
			t.Errorf("%s: reading the note: got %v", name, err)
		}
	}
}
