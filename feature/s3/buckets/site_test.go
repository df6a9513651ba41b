package buckets

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/testkit"
)

func TestWebsite(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	b := s.Make(t, "my.site", Settings{})
	showsObjects := func() bool {
		t.Helper()
		name, err := b.Website(ctx)
		testkit.Must(t, err)
		folder, err := b.Snapshot(ctx, func(AccessRequest) error { return nil })
		testkit.Must(t, err)
		return name.Label == "my-site" && name.Current().Cid == folder.String()
	}
	setGone := func(gone bool) {
		t.Helper()
		_, err := s.o.Sites.Change(ctx, "my-site", api.NameRequest{Gone: &gone})
		testkit.Must(t, err)
	}
	put(t, b, Object{Key: "index.html"}, "first")
	testkit.Must(t, b.Publish(ctx))
	if !showsObjects() {
		t.Error("the new name does not show the objects")
	}
	rival := s.Make(t, "my-site", Settings{})
	if err := rival.Publish(ctx); err == nil || fault.Status(err) != http.StatusConflict {
		t.Errorf("another bucket with the same label: got %v, want status 409", err)
	}

	put(t, b, Object{Key: "index.html"}, "second")
	setGone(true)
	err := b.republish(ctx)
	if !errors.Is(err, errRetryLater) || !strings.Contains(b.ToAPI().Problem, "taken down") {
		t.Errorf("a name that is down: got %v and the problem %q", err, b.Site.Problem)
	}
	if err := b.Publish(ctx); err == nil || fault.Status(err) != http.StatusConflict {
		t.Errorf("a repeated request during a takedown: got %v, want status 409", err)
	}
	setGone(false)
	testkit.Must(t, b.republish(ctx))
	if !showsObjects() || b.Site.Problem != "" {
		t.Errorf("the name has not caught up; the problem is %q", b.Site.Problem)
	}

	testkit.Must(t, b.Unpublish(ctx))
	name, err := b.Website(ctx)
	testkit.Must(t, err)
	if name.Gone == nil || b.Site.On {
		t.Errorf("after the takedown: got %+v and %+v", name, b.Site)
	}
	testkit.Must(t, rival.setSite(ctx, func(s *Site) { *s = Site{On: true, IPNS: "removed"} }))
	testkit.Must(t, rival.republish(ctx))
	if !strings.Contains(rival.Site.Problem, "was removed") {
		t.Errorf("a name that does not exist: got the problem %q", rival.Site.Problem)
	}
	testkit.Must(t, rival.Unpublish(ctx))
}

func TestOnlyAForeignNameIsBlamedOnAnotherAccount(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	s.o.Owner = func(id string) authz.Owner {
		return authz.Owner{Name: id, Confined: id != "", Tenant: id != ""}
	}
	first := s.Make(t, "my.own.site", Settings{})
	put(t, first, Object{Key: "index.html"}, "first")
	testkit.Must(t, first.Publish(ctx))
	for account, name := range map[string]string{"": "my-own.site", "tenant": "my.own-site"} {
		ctx := authz.WithOwner(t.Context(), s.o.Owner(account))
		testkit.Must(t, s.Create(ctx, name, Settings{}))
		b, err := s.Bucket(ctx, name)
		testkit.Must(t, err)
		_, err = b.publish(ctx, api.Name{}, "") // as if the name had been free a moment ago
		if err == nil || fault.Status(err) != http.StatusConflict ||
			strings.Contains(err.Error(), "another account") != (account != "") {
			t.Errorf("account %q: got %v", account, err)
		}
	}
}

// A website leaves out the files that "underlay publish" leaves out. A snapshot keeps them.
func TestWebsiteOmitsHiddenObjects(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	snapshot := func(b *Bucket) string {
		root, err := b.Snapshot(ctx, func(AccessRequest) error { return nil })
		testkit.Must(t, err)
		return root.String()
	}
	b, visible := s.Make(t, "site", Settings{}), s.Make(t, "visible", Settings{})
	expect := func(omitted string) {
		t.Helper()
		name, err := b.Website(ctx)
		testkit.Must(t, err)
		if name.Current().Cid != snapshot(visible) || b.ToAPI().Omitted != omitted {
			t.Errorf("got %s without %q, want the visible objects without %q", name.Current().Cid,
				b.ToAPI().Omitted, omitted)
		}
	}
	for _, key := range []string{"index.html", ".well-known/security.txt"} {
		put(t, b, Object{Key: key}, key)
		put(t, visible, Object{Key: key}, key)
	}
	put(t, b, Object{Key: ".env"}, "a secret")
	testkit.Must(t, b.Publish(ctx))
	expect(".env")
	put(t, b, Object{Key: "app/.git/config"}, "another secret")
	testkit.Must(t, errors.Join(b.Delete(ctx, &Deletion{Key: ".env"}), b.republish(ctx)))
	expect("app/.git/config")

	// An earlier release has published all objects.
	_, err := s.o.Sites.Change(ctx, "site", api.NameRequest{Cid: snapshot(b)})
	testkit.Must(t, errors.Join(err, b.setSite(ctx, func(s *Site) { s.Omitted = "" }),
		s.commitOne(ctx, pinset.DelValueOp(siteNotes+b.Name))))
	if snapshot(b) == snapshot(visible) {
		t.Error("the snapshot lacks the hidden object")
	}
	_, err = s.cleanUp(ctx)
	testkit.Must(t, err)
	if _, err := s.o.State.Value(ctx, siteNotes+b.Name); err != nil {
		t.Errorf("the cleanup has left no note for the website: %v", err)
	}
	testkit.Must(t, b.republish(ctx))
	expect("app/.git/config")
}

// The leader has found the name up, and builds the next version. A takedown meanwhile must last.
func TestTakedownOutlastsARunningUpdate(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	for label, takeDown := range map[string]func(b *Bucket) error{
		"website-off": func(b *Bucket) error { return b.Unpublish(ctx) },
		"name-down": func(b *Bucket) error {
			_, err := s.o.Sites.Change(ctx, b.Name, api.NameRequest{Gone: new(true)})
			return err
		},
		"name-removed": func(b *Bucket) error { return s.o.Sites.Remove(ctx, b.Name) },
	} {
		for _, page := range []string{"unchanged", "changed"} {
			t.Run(label+"/"+page, func(t *testing.T) {
				b := s.Make(t, label+"-"+page, Settings{})
				put(t, b, Object{Key: "index.html"}, "unchanged")
				testkit.Must(t, b.Publish(ctx))
				put(t, b, Object{Key: "index.html"}, page)
				leaders := *b
				name, err := leaders.Website(ctx)
				testkit.Must(t, err)
				testkit.Must(t, takeDown(b))
				_, err = leaders.addVersion(ctx, name)
				testkit.Must(t, err)
				if now, err := b.Website(ctx); now.Gone == nil && !isNameLost(err) {
					t.Errorf("the name is up again: %+v, %v", now, err)
				}
			})
		}
	}
}

func TestFailedTakedownIsReported(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	b := s.Make(t, "website", Settings{})
	testkit.Must(t, b.Publish(ctx))
	stored, err := s.o.State.Values(ctx, "key/")
	testkit.Must(t, err)
	for _, v := range stored {
		testkit.Must(t, records.Commit(ctx, s.o.State, pinset.SetValueOp(v.Key, []byte("damaged"))))
	}
	if err := b.Unpublish(ctx); err == nil || !b.Site.On {
		t.Errorf("got %v with the website on: %t, want the fault of the name", err, b.Site.On)
	}
	for _, cause := range []error{consensus.ErrDiskFull, consensus.ErrConflict} {
		if isNameLost(cause) {
			t.Errorf("%v counts as the loss of the name", cause)
		}
	}
}
