package week

import (
	"fmt"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
)

// plenty is a limit that no account reaches. Usage is tracked only under a limit.
const plenty = 1 << 40

// account is an account of a worker, with its part of the model.
type account struct {
	caller
	admin    caller // the same worker as an administrator
	name, id string
	features []feature
	maxPins  int
}

// openAccount creates an account with a token and an S3 key.
func (w *worker) openAccount(name string) *account {
	a := &account{admin: caller{w, w.administrator}, name: name, maxPins: plenty}
	var token client.Grant
	a.admin.insist("create-token "+name, func(p peer) (err error) {
		token, err = p.api.Grant(p.ctx, client.Tokens, client.GrantRequest{Name: name, For: name,
			Scopes: []string{"add", "pin"}, Files: new(true), MaxPins: api.Limit(plenty),
			MaxBytes: api.Limit(plenty)})
		return err
	})
	var key api.S3Key
	a.admin.insist("create-s3-key "+name, func(p peer) (err error) {
		key, err = p.api.CreateS3Key(p.ctx,
			api.S3KeyRequest{GrantRequest: api.GrantRequest{For: name, Kind: api.OnIPFS}})
		return err
	})
	clients, err := w.connect(token.Token, key)
	if err != nil {
		w.failf("connect as %s: %v", name, err)
	}
	a.caller = caller{w, clients}
	a.id = token.Account
	for _, row := range features() {
		a.features = append(a.features, row.open(a))
	}
	return a
}

// fresh returns an unused name for a resource, such as w1a-bucket007.
func (a *account) fresh(kind string) string {
	a.serial++
	return fmt.Sprintf("%s-%s%03d", a.name, kind, a.serial)
}

// foreign reports whether a resource is another account's, and may be in this account's lists
// because there are no tenants. partners are the resources of the worker's other account.
func foreign[V any](a *account, name string, partners map[string]V) bool {
	_, theirs := partners[name]
	return !a.tenants && (theirs || !strings.HasPrefix(name, a.worker.name))
}

// partner returns the worker's other account.
func (a *account) partner() *account { return a.accounts[1-slices.Index(a.accounts, a)] }

func (a *account) holdings() (all []holding) {
	for _, f := range a.features {
		all = append(all, f.holdings()...)
	}
	return all
}

// claims returns the owners of the account's claims on each CID.
func (a *account) claims() map[string][]string {
	claims := make(map[string][]string)
	for _, h := range a.holdings() {
		if cid := h.content.cid; h.claim != "" && !slices.Contains(claims[cid], h.claim) {
			claims[cid] = append(claims[cid], h.claim)
		}
	}
	return claims
}

// counted returns the CIDs that count toward the account's max_pins.
func (a *account) counted() map[string]bool {
	cids := make(map[string]bool)
	for _, h := range a.holdings() {
		if h.claim != "" && !h.interim {
			cids[h.content.cid] = true
		}
	}
	return cids
}

// tight reports whether the account has a quota that it may reach.
func (a *account) tight() bool { return a.maxPins != plenty }

// full reports whether the account's quota has no capacity for another pin.
func (a *account) full() bool { return len(a.counted()) >= a.maxPins }

// exceedsQuota reports whether a claim on some content would exceed the account's quota.
func (a *account) exceedsQuota(c *content) bool { return a.full() && !a.counted()[c.cid] }

// check compares all resources of the account with the model, and reads up to most of its holdings.
func (a *account) check(most int) {
	for _, f := range a.features {
		f.check()
	}
	all := a.holdings()
	first := int(a.choices.Uint32() >> 1)
	for i := range min(most, len(all)) {
		h := all[(first+i)%len(all)]
		if h.read != nil {
			a.expectBytes(h.what, h.content, h.read)
		} else {
			a.expectServed(h.what, "/ipfs/"+h.content.cid, h.content)
		}
	}
}
