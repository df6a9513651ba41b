package buckets

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
)

// The original stays until enough peers hold its replacement. Versions that share content go on
// sharing it, and a full quota holds nothing up.
func TestRewriteKeepsContentAndQuota(t *testing.T) {
	t.Parallel()
	owner := authz.Owner{Name: "ann", MaxPins: 2, MaxBytes: 2000}
	ctx, s := authz.WithOwner(t.Context(), owner), OpenStore(t)
	s.o.Owner = func(string) authz.Owner { return owner }
	testkit.Must(t, s.Create(ctx, "full", Settings{}))
	b, err := s.Bucket(ctx, "full")
	testkit.Must(t, err)
	for key := range strings.FieldsSeq("a1 a2 a3 b1") {
		put(t, b, Object{Key: key}, strings.Repeat(key[:1], 1000))
	}
	testkit.Must(t, b.turn(ctx, Private))

	was := allVersions(t, b)[3]
	key, err := s.newKey()
	testkit.Must(t, err)
	of := original{Content: was.Content, id: replacementID(was.Content, "false"), name: was.Key}
	testkit.Must(t, b.prepareReplacement(ctx, of, key))
	if now := allVersions(t, b)[3]; now.Content != was.Content {
		t.Errorf("got %+v before the second commit, want the original", now.Content)
	}
	rewriteAll(t, b)
	all := allVersions(t, b)
	if !all[0].IsPrivate() || all[0].Cid != all[2].Cid || all[3].SealedKey != key.sealed {
		t.Errorf("got %+v, want one content for the first three, and the prepared one", all)
	}
	checkClaims(t, b)
	_, err = b.Put(ctx, Object{Key: "c"}, FromReader(strings.NewReader("c")), nil)
	if quota, ok := errors.AsType[*consensus.QuotaError](err); !ok {
		t.Errorf("got %v, %v, want that the private objects count", quota, err)
	}
}

// A version that the leader has missed is found after a restore, and before an upgrade ends.
func TestMissedVersions(t *testing.T) {
	t.Parallel()
	ctx, s := authz.AsOperator(t.Context()), OpenStore(t)
	for name, find := range map[string]func() error{
		"restored": func() error { return (&restoreRun{s: s}).finish(ctx) },
		"repaired": func() error { return s.RepairOldData(ctx) },
	} {
		b := s.Make(t, name, Settings{})
		put(t, b, Object{Key: "a"}, name)
		testkit.Must(t, b.turn(ctx, Private))
		testkit.Must(t, b.s.commitOne(ctx, pinset.DelValueOp(kindNotes+name)))
		testkit.Must(t, find())
		if rewriteAll(t, b); !allVersions(t, b)[0].IsPrivate() {
			t.Errorf("%s: the object is still on IPFS", name)
		}
	}
}

// A long upload stops storing plaintext when its bucket becomes private.
func TestLongUploadStops(t *testing.T) {
	t.Parallel()
	ctx := authz.AsOperator(t.Context())
	early := OpenStore(t).Make(t, "long", Settings{})
	b := *early
	testkit.Must(t, b.turn(ctx, Private))
	content := bytes.NewReader(make([]byte, 256<<20))
	_, err := early.Put(ctx, Object{Key: "a"}, FromReader(content), nil)
	if !errors.Is(err, ErrWentPrivate) || content.Len() == 0 {
		t.Errorf("got %v with %d bytes left, want an early refusal", err, content.Len())
	}
}

// A CAR file that cannot be imported any more goes on IPFS as a plain file.
func TestRewriteOfABadCAR(t *testing.T) {
	t.Parallel()
	b := OpenStore(t).Make(t, "car", Settings{Kind: Private})
	put(t, b, Object{Key: "a", Meta: map[string]string{"import": "car"}}, "no CAR file")
	testkit.Must(t, b.turn(authz.AsOperator(t.Context()), OnIPFS))
	if rewriteAll(t, b); allVersions(t, b)[0].IsPrivate() {
		t.Error("the object is still private")
	}
}

// A worker publishes nothing once its bucket is private again, or its version is gone.
func TestLateWorker(t *testing.T) {
	t.Parallel()
	ctx := authz.AsOperator(t.Context())
	b := OpenStore(t).Make(t, "late", Settings{Kind: Private})
	kept, gone := put(t, b, Object{Key: "kept"}, "kept"), put(t, b, Object{Key: "gone"}, "gone")
	testkit.Must(t, errors.Join(b.turn(ctx, OnIPFS), b.Delete(ctx, &Deletion{Key: "gone"})))
	worker := *b
	testkit.Must(t, worker.rewriteVersion(ctx, gone))
	testkit.Must(t, errors.Join(b.turn(ctx, Private), worker.rewriteVersion(ctx, kept)))
	if left, err := b.replacements().All(ctx); len(left) > 0 || err != nil {
		t.Errorf("got the plaintext %+v, %v", left, err)
	}
}

// A backup from before or during a change names blocks that a collection may have removed since.
func TestRestoreOfAnotherKind(t *testing.T) {
	t.Parallel()
	ctx, s := authz.AsOperator(t.Context()), OpenStore(t)
	b := s.Make(t, "turning", Settings{})
	put(t, b, Object{Key: "a"}, "a")
	saved := func() []pinset.Value {
		values, err := s.o.State.Values(ctx, "bucket/")
		testkit.Must(t, err)
		return values
	}
	restores := func(values []pinset.Value) bool {
		turned := make(map[string]Kind)
		for _, v := range values {
			testkit.Must(t, s.findKindChange(ctx, v.Key, v.Data, turned))
		}
		return refuseKindChanges(turned) == nil
	}
	for _, kind := range []Kind{Private, OnIPFS} {
		before := saved()
		testkit.Must(t, b.turn(ctx, kind))
		during := saved()
		if !restores(during) {
			t.Errorf("%s: a backup of the running change is refused", kind)
		}
		rewriteAll(t, b)
		if restores(before) || restores(during) || !restores(saved()) {
			t.Errorf("%s: restores before: %t, during: %t, after: %t; want only the last", kind,
				restores(before), restores(during), restores(saved()))
		}
	}
}
