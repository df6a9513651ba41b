package sites_test

import (
	"context"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// A name that changes during a forced restore stays or goes as a whole, and the CDN learns of it.
func TestForcedRestoreOfNames(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	p.check(p.Pinset().Resources.Register(p.sites))
	publish := func(label, text string) api.Name {
		return p.change(p.admin, label, api.NameRequest{Cid: p.content(label + text)})
	}
	saved, _ := publish("reverted", "saved"), publish("equal", "saved")
	r := peertest.Backup(t, p.Peer)
	publish("reverted", "later")
	unsaved := publish("unsaved", "first")
	var fresh api.Name
	r.OnChecked = func(context.Context) error {
		publish("unsaved", "second")
		fresh = publish("fresh", "first")
		for _, v := range p.stored(space.Purge) {
			p.check(records.Commit(p.admin, p.Replicated(), pinset.DelValueOp(v.Key)))
		}
		return nil
	}
	_, err := p.Restore(p.admin, r)
	p.check(err)
	p.leads(saved.Current().Cid, "reverted", saved.IPNS)
	p.leads(fresh.Current().Cid, "fresh", fresh.IPNS)
	if left := p.stored(space.Name + "/" + unsaved.IPNS); len(left) > 0 {
		t.Error("a name without its key and its address is left")
	}
	var purges string
	for _, v := range p.stored(space.Purge) {
		purges += string(v.Data)
	}
	for label, want := range map[string]bool{"reverted": true, "unsaved": true, "equal": false} {
		if strings.Contains(purges, label+".sites.test") != want {
			t.Errorf("a purge of %s: want %t, got %s", label, want, purges)
		}
	}

	p.spoil(space.Name + "/" + fresh.IPNS)
	if _, err := p.Restore(p.admin, peertest.Backup(t, p.Peer)); err != nil {
		t.Errorf("a restore with an unreadable name: %v", err)
	}
}

// An unreadable key is reported, and the other names are restored.
func TestRestoreWithAnUnreadableKey(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	p.check(p.Pinset().Resources.Register(p.sites))
	saved := p.change(p.admin, "site", api.NameRequest{Cid: p.content("saved")})
	repair := p.spoil(space.Key + "/damaged")
	r := peertest.Backup(t, p.Peer)
	repair()
	p.change(p.admin, "site", api.NameRequest{Cid: p.content("later")})
	done, err := p.Restore(p.admin, r)
	if err != nil || !strings.Contains(done.Warning, `"damaged"`) {
		t.Fatalf("got the warning %q and %v, want a warning that names the key", done.Warning, err)
	}
	p.leads(saved.Current().Cid, "site", saved.IPNS)
}

func (p publisher) stored(prefix string) []pinset.Value {
	values, err := p.Replicated().Values(p.admin, prefix)
	p.check(err)
	return values
}
