package buckets

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/test/testkit"
)

// rewriteStep does one round of the leader's work, and reports whether it is done.
func rewriteStep(t *testing.T, b *Bucket) (done bool) {
	t.Helper()
	ctx := authz.AsOperator(t.Context())
	notes, err := b.s.o.State.Values(ctx, kindNotes)
	testkit.Must(t, err)
	for _, note := range notes {
		err := (&noteWorker{s: b.s, kind: kindNotes, work: (*Bucket).rewriteSome}).finish(ctx, note)
		if !errors.Is(err, errMoreWork) {
			testkit.Must(t, err)
		}
	}
	return len(notes) == 0
}

func rewriteAll(t *testing.T, b *Bucket) {
	t.Helper()
	for range 1000 {
		if rewriteStep(t, b) {
			return
		}
	}
	t.Fatal("the rewriting does not end")
}

func allVersions(t *testing.T, b *Bucket) []Object {
	page, err := b.List(t.Context(), Query{Versions: true, Limit: math.MaxInt})
	testkit.Must(t, err)
	return page.Objects
}

// checkClaims compares the pins with the records, and checks that no private key names a pin.
func checkClaims(t *testing.T, b *Bucket) {
	t.Helper()
	ctx, roots := authz.AsOperator(t.Context()), make(map[string]bool)
	testkit.Must(t, b.roots(ctx, func(root pins.Root) error {
		roots[root.Cid.String()] = true
		entry, err := b.s.o.State.Local().Entry(ctx, root.Cid)
		private := strings.HasPrefix(root.Name, authz.PrivatePin)
		if !entry.Pin.Defined() || private != authz.IsPrivate(entry.Claims[0]) {
			t.Errorf("got the pin %+v for %s", entry.Pin, root.Name)
		}
		return err
	}))
	if n, err := b.s.o.State.Local().Len(ctx); int(n) != len(roots) || err != nil {
		t.Errorf("got %d pins, %v, want %d", n, err, len(roots))
	}
}

// Writes, deletions and changes of the kind come between the leader's steps, which end after every
// key. In the end each version has its kind, and is otherwise as it was.
func TestRewriteModel(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		ctx, random := authz.AsOperator(t.Context()), rand.New(rand.NewPCG(seed, 0))
		b := OpenStore(t).Make(t, "model", Settings{Versioning: Enabled})
		b.s.rewriteSlice = 0
		written := make(map[string]Object) // by version; Type has the content
		for range 120 {
			key := strings.Repeat(string(rune('a'+random.IntN(6))), 1+400*random.IntN(2))
			switch n := random.IntN(12); {
			case n < 5:
				text := strings.Repeat("x", random.IntN(3)) // some are equal, or empty
				o := put(t, b, Object{Key: key, Type: text, StaysPrivate: n == 0}, text)
				written[o.ID] = o
			case n < 7 && len(written) > 0:
				o := written[slices.Sorted(maps.Keys(written))[random.IntN(len(written))]]
				testkit.Must(t, b.Delete(ctx, &Deletion{Key: o.Key, Version: o.ID}))
				delete(written, o.ID)
			case n == 7:
				testkit.Must(t, b.turn(ctx, []Kind{Private, OnIPFS}[random.IntN(2)]))
			default:
				rewriteStep(t, b)
			}
		}
		for _, kind := range []Kind{cmp.Or(b.Kind, OnIPFS), Private, OnIPFS} {
			testkit.Must(t, b.turn(ctx, kind))
			rewriteAll(t, b)
			checkRewritten(t, b, written)
		}
	}
}

func checkRewritten(t *testing.T, b *Bucket, written map[string]Object) {
	t.Helper()
	all := allVersions(t, b)
	if len(all) != len(written) {
		t.Fatalf("got %d versions, want %d", len(all), len(written))
	}
	for _, o := range all {
		was, plain := written[o.ID], merkledag.NewRawNode([]byte(o.Type)).Cid().String()
		if o.IsPrivate() != (b.IsPrivate() || was.StaysPrivate) || o.IsPrivate() == (o.Cid == plain) ||
			o.ETag != was.ETag || o.Stamp != was.Stamp ||
			string(bytesOf(t, b, o.Content, 0, o.Size)) != was.Type {
			t.Errorf("%s: got %+v, which was %+v", b.Kind, o.Content, was.Content)
		}
	}
	if left, err := b.KindProgress(t.Context()); left != nil || err != nil {
		t.Errorf("got the progress %+v, %v after the end", left, err)
	}
	checkClaims(t, b)
}

// A writer with the settings from before the change adds a key that the leader has passed.
func TestWritesBehindThePass(t *testing.T) {
	t.Parallel()
	ctx := authz.AsOperator(t.Context())
	b := OpenStore(t).Make(t, "behind", Settings{Kind: Private})
	b.s.rewriteSlice = 0
	for _, key := range []string{"b", "c", "d"} {
		put(t, b, Object{Key: key, Type: key}, key)
	}
	early := *b
	testkit.Must(t, b.turn(ctx, OnIPFS))
	rewriteStep(t, b)
	if p, err := b.KindProgress(ctx); err != nil || p == nil || p.DoneVersions != 1 ||
		p.Versions != 3 {
		t.Fatalf("got the progress %+v, %v, want 1 of 3", p, err)
	}
	if o := put(t, &early, Object{Key: "a", Type: "a"}, "a"); !o.IsPrivate() {
		t.Fatal("the early writer has the new settings")
	}
	rewriteAll(t, b)
	for _, o := range allVersions(t, b) {
		if o.IsPrivate() {
			t.Errorf("%s is still private", o.Key)
		}
	}
}

// An upload that is under way when its bucket becomes private never ends up on IPFS.
func TestUploadsWhileGoingPrivate(t *testing.T) {
	t.Parallel()
	ctx := authz.AsOperator(t.Context())
	s := OpenStore(t)
	early := s.Make(t, "uploads", Settings{})
	uploads, parts := make([]Upload, 2), make([][]Part, 2)
	addPart := func(b *Bucket, i int, text string) error {
		p, err := b.PutPart(ctx, uploads[i], int32(len(parts[i])+1), FromReader(strings.NewReader(text)))
		if err == nil {
			parts[i] = append(parts[i], p)
		}
		return err
	}
	for i := range uploads {
		var err error
		uploads[i], err = early.Begin(ctx, Object{Key: fmt.Sprint(i)}, "")
		testkit.Must(t, errors.Join(err, addPart(early, i, "before ")))
	}
	b := *early
	testkit.Must(t, b.turn(ctx, Private))
	_, err := early.Put(ctx, Object{Key: "late"}, FromReader(strings.NewReader("late")), nil)
	_, unjoined := early.Complete(ctx, uploads[0], parts[0], nil)
	for _, err := range []error{err, unjoined, addPart(early, 0, "late")} {
		if !errors.Is(err, ErrWentPrivate) {
			t.Errorf("a write with the earlier settings: got %v", err)
		}
	}
	for i, u := range uploads {
		testkit.Must(t, addPart(&b, i, "after"))
		if i == 1 { // the first one ends before the leader has come
			rewriteAll(t, &b)
			stored, err := b.Parts(ctx, u)
			if testkit.Must(t, err); !stored[0].IsPrivate() {
				t.Error("the leader has left a part on IPFS")
			}
			parts[i] = stored
		}
		o, err := b.Complete(ctx, u, parts[i], nil)
		testkit.Must(t, err)
		if got := bytesOf(t, &b, o.Content, 0, o.Size); string(got) != "before after" || !o.IsPrivate() {
			t.Errorf("got %q as %+v", got, o.Content)
		}
	}
	checkClaims(t, &b)
}

// A version that cannot be rewritten is reported, and does not hold up the others.
func TestRewriteGoesOnAfterAFailure(t *testing.T) {
	t.Parallel()
	ctx := authz.AsOperator(t.Context())
	b := OpenStore(t).Make(t, "failing", Settings{Kind: Private})
	put(t, b, Object{Key: "a"}, "a")
	put(t, b, Object{Key: "b"}, "b")
	var key string
	testkit.Must(t, b.Edit(ctx, "a", "", func(o *Object) error {
		key, o.SealedKey = o.SealedKey, "AAAA"
		return nil
	}))
	testkit.Must(t, b.turn(ctx, OnIPFS))
	rewriteStep(t, b)
	if err := b.rewriteSome(ctx); !errors.Is(err, errRetryLater) {
		t.Fatalf("got %v, want a later retry", err)
	}
	p, err := b.KindProgress(ctx)
	if testkit.Must(t, err); p == nil || !strings.Contains(p.Problem, "cannot be opened") {
		t.Errorf("got the progress %+v, want the problem", p)
	}
	if all := allVersions(t, b); !all[0].IsPrivate() || all[1].IsPrivate() {
		t.Errorf("got %+v, want only the first one private", all)
	}
	testkit.Must(t, b.Edit(ctx, "a", "", func(o *Object) error { o.SealedKey = key; return nil }))
	testkit.Must(t, b.turn(ctx, OnIPFS))
	if p, err := b.KindProgress(ctx); err != nil || p.Problem != "" {
		t.Errorf("got the progress %+v, %v, want a new attempt", p, err)
	}
	rewriteAll(t, b)
	if allVersions(t, b)[0].IsPrivate() {
		t.Error("the retry has left it private")
	}
}

// Earlier releases know only version 1 of a bucket's record.
func TestEarlierReleasesKeepOut(t *testing.T) {
	t.Parallel()
	ctx, s := authz.AsOperator(t.Context()), OpenStore(t)
	for name, use := range map[string]func(b *Bucket) error{
		"kind": func(b *Bucket) error { return b.turn(ctx, Private) },
		"object": func(b *Bucket) error {
			_, err := b.Put(ctx, Object{Key: "a", StaysPrivate: true}, FromReader(bytes.NewReader(nil)), nil)
			return err
		},
		"upload": func(b *Bucket) error {
			_, err := b.Begin(ctx, Object{Key: "a", StaysPrivate: true}, "")
			return err
		},
		"block": func(b *Bucket) error {
			return b.Change(ctx, func(s *Settings) error { s.Documents[AccessBlock] = "x"; return nil })
		},
	} {
		b := s.Make(t, name, Settings{})
		expectVersion := func(version int) {
			stored, _ := s.o.State.Value(ctx, s.buckets.Prefix+name)
			if !bytes.HasPrefix(stored.Data, fmt.Appendf(nil, `{"version":%d`, version)) {
				t.Errorf("%s: got the record %s, want version %d", name, stored.Data, version)
			}
		}
		expectVersion(1)
		testkit.Must(t, use(b))
		expectVersion(2)
	}
}
