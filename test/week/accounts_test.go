package week

import (
	"fmt"
	"net/http"

	"github.com/underlay/underlay/api"
)

// accounts is the account itself: its usage, its quota, and the transfer of all its resources.
type accounts struct {
	stateless
	*account
}

func newAccounts(a *account) feature { return &accounts{account: a} }

func (f *accounts) steps() []step {
	return []step{{2, f.toggleQuota}, {1, f.exceedQuota}, {1, f.give}, {3, f.omitCredential},
		{2, func() { f.account.check(5) }}}
}

// toggleQuota leaves the account capacity for one more pin, or lifts that limit.
func (f *accounts) toggleQuota() {
	if f.tight() {
		f.limit(plenty)
	} else {
		f.limit(len(f.counted()) + 1)
	}
}

func (a *account) limit(pins int) {
	a.admin.insist(fmt.Sprint("quota ", a.name, " ", pins), func(p peer) error {
		return errorOf(p.api.ChangeAccount(p.ctx, a.name,
			api.AccountRequest{MaxPins: api.Limit(uint64(pins))}))
	})
	a.maxPins = pins
}

// exceedQuota checks that a full quota refuses new content.
func (f *accounts) exceedQuota() {
	file := f.draw()
	used := f.counted()
	if len(used) == 0 || f.claims()[file.cid] != nil {
		return
	}
	before := f.maxPins
	f.limit(len(used))
	f.expectRefusal("add-over-quota "+f.name+" "+file.cid, addFile(file), "the quota as its reason",
		func(err error) bool { return outcomeOf(err) == overQuota })
	has := featureOf[*pins](f.account).has(file.cid)
	expect(f.caller, f.name+" has a claim on "+file.cid, false, has)
	f.limit(before)
}

func (f *accounts) omitCredential() {
	if cid, ok := pick(f.worker, f.claims()); ok {
		f.expectNoAnonymousUnpin(cid)
	}
}

// expectNoAnonymousUnpin checks that a client without a credential cannot remove a pin.
func (w *worker) expectNoAnonymousUnpin(cid string) {
	caller{w, w.anonymous}.expectRefusal("unpin-without-credential "+cid,
		func(p peer) error { return errorOf(p.api.Unpin(p.ctx, cid)) }, "the status 401",
		func(err error) bool { return statusOf(err) == http.StatusUnauthorized })
}

// expectRefusal repeats a write until it has a definite answer, which must be the right refusal.
func (c caller) expectRefusal(what string, write func(peer) error, reason string,
	right func(error) bool) {
	c.until(what, func() error {
		through, err := c.try(write)
		c.notef("%s through %s: %v", what, through, err)
		if right(err) {
			c.journal.count(what)
			return nil
		}
		if o := outcomeOf(err); o != unsent && o != unknown && o != noSpace {
			c.failf("%s through %s: want a refusal with %s, but it is %s (status %d, error: %v)",
				what, through, reason, o, statusOf(err), err)
		}
		return err
	})
}

// give transfers all resources to the worker's other account.
func (f *accounts) give() {
	to := f.partner()
	if to.tight() {
		to.limit(plenty)
	}
	f.admin.insist("give "+f.name+" "+to.name, func(p peer) error {
		return errorOf(p.api.Give(p.ctx, f.name, to.name))
	})
	for i, from := range f.features {
		from.giveTo(to.features[i])
	}
	f.account.check(0)
	to.check(0)
}

func (f *accounts) holdings() []holding { return nil }

func (f *accounts) check() {
	want := api.Usage{Pins: uint64(len(f.claims()))}
	sizes := make(map[string]uint64)
	for cid := range f.claims() {
		sizes[cid] = f.admin.dagSize(cid)
		want.Bytes += sizes[cid]
	}
	usage := func(p peer) (api.Usage, error) {
		self, err := p.api.Self(p.ctx)
		if self.Used == nil {
			return api.Usage{}, err
		}
		return *self.Used, err
	}
	what := fmt.Sprintf("the usage of %s, which has %v", f.name, sizes)
	expect(f.caller, what+": its number of pins", want.Pins, func(p peer) (uint64, error) {
		used, err := usage(p)
		return used.Pins, err
	})
	// The size of content that a peer had to fetch is recorded in the background.
	least := want.Bytes - f.bytesBelowDirect()
	await(f.caller, what, want, func(p peer) (api.Usage, error) {
		used, err := usage(p)
		if used.Bytes >= least {
			used.Bytes = max(used.Bytes, want.Bytes)
		}
		return used, err
	})
}

// bytesBelowDirect returns the size of the files on which the account has only direct claims. Its
// quota may count such a file whole, because a charge does not shrink when a recursive claim ends.
func (a *account) bytesBelowDirect() (bytes uint64) {
	all, seen := a.holdings(), make(map[string]bool)
	for _, h := range all {
		seen[h.content.cid] = seen[h.content.cid] || h.claim != "" && !h.direct
	}
	for _, h := range all {
		if h.direct && !seen[h.content.cid] {
			seen[h.content.cid] = true
			bytes += uint64(len(h.content.data))
		}
	}
	return bytes
}

// listUsage lists the accounts that have any usage.
func listUsage(p peer) (lines []string, err error) {
	all, err := p.api.Accounts(p.ctx)
	for _, a := range all {
		if a.Used != nil && *a.Used != (api.Usage{}) {
			lines = append(lines, fmt.Sprintf("%s %s %v %+v", a.Name, a.ID, a.Credentials, *a.Used))
		}
	}
	return lines, err
}
