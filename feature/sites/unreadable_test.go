package sites_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// spoil replaces a replicated value with one of a later release, until restore is called.
func (p publisher) spoil(key string) (restore func()) {
	p.t.Helper()
	undo := pinset.DelValueOp(key)
	if old, err := p.Replicated().Value(p.admin, key); err == nil {
		undo = pinset.SetValueOp(key, old.Data)
	}
	p.check(records.Commit(p.admin, p.Replicated(), pinset.SetValueOp(key, []byte(`{"version":99}`))))
	return func() { p.check(records.Commit(p.admin, p.Replicated(), undo)) }
}

// An unreadable record never counts as a missing one.
func TestUnreadableIsNotAbsent(t *testing.T) {
	t.Parallel()
	shared := startPublisher(t)
	for name, test := range map[string]func(publisher){
		"a name that denies content": unreadableNameKeepsItsDenial,
		"the account of a name":      unreadableAccountKeepsItsQuota,
		"an entry of the audit log":  unreadableAuditEntryIsShown,
	} {
		t.Run(name, func(t *testing.T) { test(shared.in(t)) })
	}
}

func unreadableNameKeepsItsDenial(p publisher) {
	wrong := p.content("wrong")
	var last api.Name
	for _, name := range []string{"a", "b"} {
		p.change(p.admin, name, api.NameRequest{Cid: wrong})
		last = p.change(p.admin, name, api.NameRequest{Gone: new(true), Content: true})
	}
	defer p.spoil(space.Name + "/" + last.IPNS)()
	_, refused := p.sites.Change(p.admin, "a", api.NameRequest{Gone: new(false)})
	rules, err := p.Replicated().Values(p.admin, "deny/rule/")
	if p.check(err); refused == nil || len(rules) != 1 {
		p.t.Errorf("the change gave %v and left %d rules, want a refusal and the rule", refused,
			len(rules))
	}
}

func unreadableAuditEntryIsShown(p publisher) {
	defer p.spoil(consensus.AuditPrefix + "later")()
	entries, err := p.Audit().Entries(p.admin, api.AuditQuery{Limit: 10, NoPins: true})
	if p.check(err); !slices.ContainsFunc(entries, func(e api.AuditEntry) bool {
		return strings.HasPrefix(e.What, "unreadable entry")
	}) {
		p.t.Errorf("the log hides the entry: %+v", entries)
	}
}

func unreadableAccountKeepsItsQuota(p publisher) {
	ctx := authz.WithOwner(p.admin, authz.Owner{Name: unreadableAccount, Confined: true})
	p.change(ctx, "c", api.NameRequest{Cid: p.content("first")})
	_, err := p.sites.Change(p.admin, "c", api.NameRequest{Cid: p.content("second")})
	if err == nil {
		p.t.Error("a version was published without the quota of the name's account")
	}
}
