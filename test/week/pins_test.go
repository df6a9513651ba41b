package week

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	boxofiles "github.com/ipfs/boxo/files"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
)

// pins are the account's own pins, through the RPC API and the REST API.
type pins struct {
	*account
	pinned map[string]*content // by CID
}

func newPins(a *account) feature { return &pins{a, make(map[string]*content)} }

func (f *pins) steps() []step {
	return []step{{8, f.add}, {4, f.pin}, {4, f.rename}, {3, f.update}, {1, f.pinBriefly},
		{10, f.unpinAny}}
}

func (f *pins) add() {
	file := f.draw()
	if f.chance(70) {
		f.claim("add", file, addFile(file))
		return
	}
	f.claim("add-rest", file, func(p peer) error {
		form := boxofiles.NewMapDirectory(map[string]boxofiles.Node{
			"file": boxofiles.NewBytesFile(file.data)})
		return p.api.Add(p.ctx, form, url.Values{"cid-version": {"1"}, "raw-leaves": {"true"}}, nil,
			func(clusterapi.AddedOutput) error { return nil })
	})
}

func addFile(file *content) func(peer) error {
	return func(p peer) error { return errorOf(p.Add(file.data, "cid-version=1")) }
}

func (f *pins) pin() {
	file, ok := f.held()
	if !ok {
		return
	}
	if f.chance(50) {
		f.claim("pin", file, func(p peer) error { return errorOf(p.RPC("pin/add", file.cid)) })
		return
	}
	if f.claim("pin-rest", file, renamePin(file.cid, "")) {
		f.awaitCopies(f.admin, file.cid) // the REST API does not wait for them
	}
}

// claim makes a change after which the account has a claim on a file.
func (f *pins) claim(verb string, file *content, send func(peer) error) bool {
	has, _ := perform(f.caller, change[bool]{what: verb + " " + f.name + " " + file.cid,
		before: f.pinned[file.cid] != nil, apply: becomes(true), send: send, look: f.has(file.cid),
		overQuota: f.exceedsQuota(file)})
	if has {
		f.pinned[file.cid] = file
	}
	return has
}

// update replaces a pin by another one, in one commit.
func (f *pins) update() {
	from, _ := pick(f.worker, f.pinned)
	to, ok := f.held()
	if !ok || from == "" || f.pinned[to.cid] != nil {
		return
	}
	update := func(p peer) error { return errorOf(p.RPC("pin/update", from, to.cid)) }
	_, done := perform(f.caller, change[bool]{what: "update-pin " + from + " " + to.cid,
		apply: becomes(true), look: f.has(to.cid), overQuota: f.exceedsQuota(to),
		send: repeatedAs(update, func(p peer) error {
			if _, err := p.RPC("pin/add", to.cid); err != nil {
				return err
			}
			return allow(http.StatusNotFound, errorOf(p.api.UnpinOwn(p.ctx, from)))
		})})
	expect(f.caller, f.name+" has a claim on the updated "+from, !done, f.has(from))
	if done {
		delete(f.pinned, from)
		f.pinned[to.cid] = to
	}
}

// rename pins content again, which makes the cluster choose its holders again.
func (f *pins) rename() {
	cid, ok := pick(f.worker, f.pinned)
	if !ok {
		return
	}
	look := func(p peer) (string, error) {
		claim, err := f.ownClaim(p, cid)
		if claim == nil {
			return "no claim", err
		}
		return claim.Name, nil
	}
	before, _ := query(f.caller, "name of the pin "+cid, look)
	name := f.fresh("pin")
	perform(f.caller, change[string]{what: "rename-pin " + name + " " + cid, before: before,
		apply: becomes(name), send: renamePin(cid, name), look: look})
}

func renamePin(cid, name string) func(peer) error {
	return func(p peer) error { return errorOf(p.api.Pin(p.ctx, cid, url.Values{"name": {name}})) }
}

// pinBriefly makes a claim that expires. Other claims on the content must stay.
func (f *pins) pinBriefly() {
	const life = 2 * time.Second
	file, ok := f.held()
	if !ok || f.pinned[file.cid] != nil || f.full() {
		return
	}
	what := "pin-briefly " + f.name + " " + file.cid
	earliest := time.Now().Add(life - time.Second) // the time of expiry may be rounded
	f.insist(what, func(p peer) error {
		return errorOf(p.api.Pin(p.ctx, file.cid, url.Values{"expire-in": {life.String()}}))
	})
	await(f.caller, what+": the claim exists after its expiry", false, f.has(file.cid))
	if early := time.Until(earliest); early > 0 {
		f.failf("%s: want a claim for %s, but it is gone %s early", what, life, early)
	}
}

func (f *pins) unpinAny() {
	if cid, ok := pick(f.worker, f.pinned); ok {
		f.unpin(cid)
	}
}

func (f *pins) unpin(cid string) {
	own := func(p peer) error { return errorOf(p.api.UnpinOwn(p.ctx, cid)) }
	verb, send := "unpin", func(p peer) error { return errorOf(p.RPC("pin/rm", cid)) }
	if f.chance(30) {
		verb, send = "unpin-rest", func(p peer) error { return errorOf(p.api.Unpin(p.ctx, cid)) }
	} else if f.chance(50) {
		verb, send = "unpin-own", own
	}
	if _, done := perform(f.caller, change[bool]{what: verb + " " + f.name + " " + cid, before: true,
		apply: becomes(false), send: repeatedAs(send, own), look: f.has(cid)}); done {
		delete(f.pinned, cid)
	}
}

// repeatedAs sends a request that is not safe to repeat. After an unknown outcome it sends safe
// instead, as the manual tells clients to do.
func repeatedAs(send, safe func(peer) error) func(peer) error {
	return func(p peer) error {
		err := send(p)
		if outcomeOf(err) == unknown {
			send = safe
		}
		return err
	}
}

// has reads whether the account has a claim of its own on a CID.
func (f *pins) has(cid string) func(peer) (bool, error) {
	return func(p peer) (bool, error) {
		claim, err := f.ownClaim(p, cid)
		return claim != nil, err
	}
}

func (f *pins) ownClaim(p peer, cid string) (*api.Claim, error) {
	claims, err := claimsOn(cid)(p)
	for _, claim := range claims {
		if claim.Owner == f.id {
			return &claim, nil
		}
	}
	return nil, err
}

func claimsOn(cid string) func(peer) ([]api.Claim, error) {
	return func(p peer) (claims []api.Claim, err error) {
		body, err := p.Do(http.MethodGet, "/pins/"+cid+"/claims")
		if err != nil {
			return nil, allow(http.StatusNotFound, err)
		}
		err = json.Unmarshal(body, &claims)
		return claims, err
	}
}

func (f *pins) holdings() (all []holding) {
	for _, cid := range sorted(f.pinned) {
		all = append(all, holding{what: "the pin of " + f.name, content: f.pinned[cid], claim: "pin"})
	}
	return all
}

func (f *pins) check() {
	for _, cid := range sorted(f.pinned) {
		expect(f.caller, f.name+" has a claim on "+cid, true, f.has(cid))
	}
	if f.tenants {
		expect(f.caller, "the pins of the tenant "+f.name, sorted(f.claims()), pinnedCIDs)
	}
}

func (f *pins) giveTo(other feature) { move(f.pinned, other.(*pins).pinned) }

func (f *pins) clear() {
	for _, cid := range sorted(f.pinned) {
		f.unpin(cid)
	}
}

func pinnedCIDs(p peer) (cids []string, err error) {
	err = p.api.Allocations(p.ctx, client.Selection{}, func(pin clusterapi.Pin) error {
		cids = append(cids, pin.Cid.String())
		return nil
	})
	slices.Sort(cids)
	return cids, err
}

func listPins(p peer) (lines []string, err error) {
	err = p.api.Allocations(p.ctx, client.Selection{}, func(pin clusterapi.Pin) error {
		lines = append(lines, fmt.Sprint(pin.Cid, " ", pin.Name, " ", pin.ExpireAt))
		return nil
	})
	return lines, err
}
