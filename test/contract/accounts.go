package contract

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
)

// This file has the requirements for accounts, their pins and their quotas.

// checkRegistration: the core knows the kind of resource.
func checkRegistration(t *fixture) {
	result, err := t.admin().Give(t.Context(), t.ann.name, t.bob.name)
	t.must("hand over an empty account", err)
	if _, known := result.Moved[t.Kind]; !known {
		t.Fatalf("the peers know no %s, only these kinds: %s", t.Kind, result.Summary())
	}
}

// checkCreation: every peer lists a new resource at once, and gets its content.
func checkCreation(t *fixture) {
	it := t.create(t.ann, "new")
	for range t.Peers {
		t.expectOnly(t.ann, "after its creation", it)
	}
}

// checkScopes: a credential that may only read changes nothing, even in its own account.
func checkScopes(t *fixture) {
	it := t.create(t.ann, "kept")
	grant, err := t.admin().Grant(t.Context(), client.Tokens,
		api.GrantRequest{Name: unique("reader"), For: t.ann.name, Scopes: []string{"read"}})
	t.must("create a token", err)
	reader := account{token: grant.Token, key: api.S3Key{Region: t.ann.key.Region}}
	refused := newItem("refused")
	if _, err := t.Create(t.as(reader), refused.name, refused.content); err == nil {
		t.Error("a token with the scope read has created a resource")
	}
	if err := t.Delete(t.as(reader), it.name, it.cid); err == nil {
		t.Error("a token with the scope read has deleted a resource")
	}
	t.expectOnly(t.ann, "after the attempts of a reader", it)
}

// checkAccounts: without tenants an account may see the resources of another, but not delete them.
func checkAccounts(t *fixture) {
	if t.Shared {
		t.Skipf("all accounts share the %s", t.Kind)
	}
	t.setTenants(t.T, false)
	defer t.setTenants(t.T, true)
	hers := t.create(t.ann, "hers")
	_ = t.Delete(t.as(t.bob), hers.name, hers.cid) // it may fail, or find nothing to do
	if !t.lists(t.ann, hers) {
		t.Error("another account has deleted the resource")
	}
}

// checkTenants: a tenant can neither see nor delete the resources of another, even with the same
// content.
func checkTenants(t *fixture) {
	hers := t.create(t.ann, "hers")
	t.expectOnly(t.ann, "after its creation", hers)
	t.expectOnly(t.bob, "after the creation of another tenant's")
	if hers.cid != "" {
		if _, err := t.as(t.bob).Client.Allocation(t.Context(), hers.cid); err == nil {
			t.Error("another tenant sees the pin of its content")
		}
	}
	_ = t.Delete(t.as(t.bob), hers.name, hers.cid) // it may fail, or find nothing to do
	t.expectOnly(t.ann, "after another tenant has tried to delete it", hers)

	namesake := newItem("namesake")
	namesake.name = hers.name
	if cid, err := t.Create(t.as(t.bob), namesake.name, namesake.content); err == nil {
		t.expectOnly(t.ann, "after another tenant has used the same name", hers)
		namesake.cid = cid
		t.delete(t.bob, namesake)
	}

	his := t.createItem(t.bob, item{name: unique("his"), content: hers.content})
	t.expectOnly(t.bob, "with the content of another tenant", his)
	t.delete(t.bob, his)
	t.expectOnly(t.ann, "after another tenant has deleted the same content", hers)
	t.expectRetained(hers, "after another tenant has deleted the same content")
}

// checkCollection: content stays exactly as long as one of its resources.
func checkCollection(t *fixture) {
	first := t.createWithContent(t.ann, "first")
	t.expectRetained(first, "after its creation")
	second := t.createItem(t.ann, item{name: unique("second"), content: first.content})
	if t.lists(t.ann, first) { // an account has only one pin for a CID
		t.delete(t.ann, first)
		t.expectRetained(second, "after the deletion of another resource with the same content")
	}
	t.deleteAndVerify(t.ann, second)
}

// checkUnpin: an unpin either leaves a resource its content, or visibly ends the resource. Another
// tenant's unpin does neither.
func checkUnpin(t *fixture) {
	for _, who := range []account{t.bob, t.ann, t.operator()} {
		it := t.createWithContent(t.ann, "unpinned")
		_, refusal := t.as(who).Client.Unpin(t.Context(), it.cid)
		e, ok := errors.AsType[*client.Error](refusal)
		if ok && e.Status >= http.StatusInternalServerError {
			t.Errorf("the unpin by %s gets the status %d: %v", who.name, e.Status, e)
		}
		switch listed := t.lists(t.ann, it); {
		case listed:
			t.expectRetained(it, "after an unpin by "+who.name)
			t.deleteAndVerify(t.ann, it)
		case who.id == t.bob.id:
			t.Error("the unpin of another tenant has ended the resource")
		case refusal != nil:
			t.Errorf("the unpin by %s has ended the resource, although it failed: %v", who.name, refusal)
		default:
			t.expectCollected(it, "after an unpin that has ended the resource")
		}
	}
}

// checkQuota: content counts toward the quota of its account for as long as the resource exists.
func checkQuota(t *fixture) {
	t.setQuota(t.ann, contentBytes*3/2)
	first := t.createWithContent(t.ann, "within")

	beyond := newItem("beyond")
	if _, err := t.Create(t.as(t.ann), beyond.name, beyond.content); err != nil {
		t.Logf("the quota refuses: %v", err)
	}
	t.eventually(func() error { // the size may become known only later
		if t.lists(t.ann, beyond) {
			return errors.New("a resource beyond the quota was accepted")
		}
		return nil
	})

	t.delete(t.ann, first)
	next := t.create(t.ann, "again")
	t.expectOnly(t.ann, "after a deletion has made room", next)
}

func (t *fixture) setQuota(a account, bytes uint64) {
	t.Helper()
	_, err := t.admin().ChangeAccount(t.Context(), a.name,
		api.AccountRequest{MaxBytes: api.Limit(bytes)})
	t.must("set a quota", err)
}

// usage returns the usage of an account with a quota, once the size of its one resource is known.
func (t *fixture) usage(a account) (used api.Usage) {
	t.Helper()
	t.eventually(func() error {
		used = t.usageNow(a)
		if used.Pins > 0 && used.Bytes == 0 {
			return errors.New("the size of a pin is still unknown")
		}
		return nil
	})
	return used
}

func (t *fixture) usageNow(a account) api.Usage {
	t.Helper()
	self, err := t.as(a).Client.Self(t.Context())
	t.must("read the usage of "+a.name, err)
	if self.Used == nil {
		t.Fatalf("%s has no quota", a.name)
	}
	return *self.Used
}

func (t *fixture) expectUsage(a account, want api.Usage, when string) {
	t.Helper()
	t.eventually(func() error {
		if got := t.usageNow(a); got != want {
			return fmt.Errorf("%s, %s uses %+v of its quota, want %+v", when, a.name, got, want)
		}
		return nil
	})
}

// checkAudit: the audit log names the account that has made a change, and no other.
func checkAudit(t *fixture) {
	var it item
	t.expectAudited("the creation", t.ann, func() { it = t.create(t.ann, "audited") })
	t.expectAudited("the deletion", t.ann, func() { t.delete(t.ann, it) })
	t.create(t.ann, "given")
	t.expectAudited("the hand-over", t.operator(), func() {
		_, err := t.admin().Give(t.Context(), t.ann.name, t.bob.name)
		t.must("hand over", err)
	})
}

// expectAudited checks that a change adds an entry with its actor and address to the audit log.
func (t *fixture) expectAudited(what string, actor account, change func()) {
	t.Helper()
	before, err := t.admin().AuditLog(t.Context(), api.AuditQuery{Limit: 1})
	t.must("read the audit log", err)
	change()
	entries, err := t.admin().AuditLog(t.Context(), api.AuditQuery{Since: before[0].ID, Limit: 100})
	t.must("read the audit log", err)
	found := false
	for _, e := range entries {
		if e.Account != actor.id && (e.Account == t.ann.id || e.Account == t.bob.id) {
			t.Errorf("%s by %s is blamed on the account %s: %+v", what, actor.name, e.Account, e)
		}
		found = found || e.Account == actor.id && e.From != "" && e.Credential != ""
	}
	if !found {
		t.Errorf("the audit log does not lead from %s to %s and its credential: %+v", what, actor.name,
			entries)
	}
}

// checkHandOver: a resource moves to another account with all its rights, claims and usage.
func checkHandOver(t *fixture) {
	given, own := t.create(t.ann, "given"), t.create(t.bob, "own")
	t.expectStored("before the hand-over", 1, 1)
	result, err := t.admin().Give(t.Context(), t.ann.name, t.bob.name)
	t.must("hand over", err)
	if result.Moved[t.Kind] == 0 {
		t.Errorf("the hand-over counts no %s: %s", t.Kind, result.Summary())
	}
	t.expectOnly(t.ann, "after giving everything away")
	t.expectOnly(t.bob, "after the hand-over", given, own)
	t.expectStored("after the hand-over", 0, 2)
	t.expectRetained(given, "after the hand-over")
	if given.cid != "" {
		if _, err := t.as(t.ann).Client.Allocation(t.Context(), given.cid); err == nil {
			t.Error("the earlier account still has the pin of the content")
		}
	}
	t.deleteAndVerify(t.bob, given)
}

// expectStored checks that the usage of the two accounts, which have no quota, has the bytes of so
// many resources.
func (t *fixture) expectStored(when string, ofAnn, ofBob uint64) {
	t.Helper()
	if t.NoContent {
		ofAnn, ofBob = 0, 0
	}
	t.eventually(func() error {
		all, err := t.admin().AccountUsage(t.Context())
		if err != nil {
			return err
		}
		for id, n := range map[string]uint64{t.ann.id: ofAnn, t.bob.id: ofBob} {
			i := slices.IndexFunc(all, func(u api.AccountUsage) bool { return u.ID == id })
			if i < 0 {
				return fmt.Errorf("%s, the usage lacks the account %s", when, id)
			}
			if u := all[i]; (u.Bytes+u.FileBytes)/contentBytes != n || u.Unmeasured > 0 {
				return fmt.Errorf("%s, the usage is %+v, want %d times %d bytes", when, u, n, contentBytes)
			}
		}
		return nil
	})
}
