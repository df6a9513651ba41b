package week

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
)

// names are the account's published names.
type names struct {
	*account
	published map[string]nameState // by label
}

// nameState is the state of a published name. One without versions does not exist.
type nameState struct {
	versions []*content // latest first
	down     bool
}

// String implements fmt.Stringer.
func (n nameState) String() string {
	return fmt.Sprintf("{versions %v, down %t}", n.versions, n.down)
}

// showing returns the name with another current version.
func (n nameState) showing(current *content, keep int) nameState {
	same := func(c *content) bool { return c.cid == current.cid }
	versions := append([]*content{current}, slices.DeleteFunc(slices.Clone(n.versions), same)...)
	return nameState{versions: versions[:min(keep, len(versions))]}
}

const keptVersions = 3

func newNames(a *account) feature { return &names{a, make(map[string]nameState)} }

func (f *names) steps() []step {
	return []step{{6, f.publish}, {2, f.rollBack}, {2, f.toggle}, {2, f.removeAny}}
}

func (f *names) publish() {
	file, ok := f.held()
	if !ok {
		return
	}
	label, ok := pick(f.worker, f.published)
	if f.chance(25) || !ok {
		label = f.fresh("name")
	}
	f.change("publish", label, api.NameRequest{Cid: file.cid, Keep: new(keptVersions)},
		f.published[label].showing(file, keptVersions))
}

func (f *names) rollBack() {
	label, _ := pick(f.worker, f.published)
	if n := f.published[label]; len(n.versions) > 1 {
		old := n.versions[1+f.choices.IntN(len(n.versions)-1)]
		f.change("roll-back", label, api.NameRequest{Return: old.cid}, n.showing(old, keptVersions))
	}
}

// toggle takes a name down, or brings it back.
func (f *names) toggle() {
	if label, ok := pick(f.worker, f.published); ok {
		n := f.published[label]
		n.down = !n.down
		f.change("toggle-name", label, api.NameRequest{Gone: &n.down}, n)
	}
}

func (f *names) change(verb, label string, r api.NameRequest, after nameState) {
	r.Force = f.published[label].down
	now, _ := perform(f.caller, change[nameState]{
		what:   verb + " " + label + " " + after.versions[0].cid,
		before: f.published[label], apply: becomes(after), look: stateOfName(label),
		send:      func(p peer) error { return errorOf(p.api.ChangeName(p.ctx, label, r)) },
		overQuota: f.exceedsQuota(after.versions[0])})
	if len(now.versions) > 0 {
		f.published[label] = now
		f.expectName(label, now)
	}
}

func (f *names) removeAny() {
	if label, ok := pick(f.worker, f.published); ok {
		f.remove(label)
	}
}

func (f *names) remove(label string) {
	if f.removeName(label, f.published[label]) {
		delete(f.published, label)
	}
}

// removeName removes a name, and the key that it leaves behind.
func (a *account) removeName(label string, before nameState) bool {
	_, done := perform(a.caller, change[nameState]{
		what:   fmt.Sprint("remove-name ", label, " ", before),
		before: before, apply: becomes(nameState{}), look: stateOfName(label),
		send: func(p peer) error { return p.api.RemoveName(p.ctx, label) }})
	return done && a.removeKey(label)
}

func stateOfName(label string) func(peer) (nameState, error) {
	return func(p peer) (nameState, error) {
		found, err := p.api.Name(p.ctx, label)
		n := nameState{down: found.Gone != nil}
		for _, v := range found.Versions {
			n.versions = append(n.versions, &content{cid: v.Cid})
		}
		return n, allow(http.StatusNotFound, err)
	}
}

// expectName checks that the gateway serves the current version of a name, unless it is down.
func (a *account) expectName(label string, n nameState) {
	if !n.down {
		a.expectServed(label, "/ipns/"+label, n.versions[0])
		return
	}
	expect(a.caller, label+" is down on the gateway", true, func(p peer) (bool, error) {
		_, err := p.Fetch("/ipns/" + label)
		return err != nil, allow(http.StatusGone, err)
	})
}

func (n nameState) holdings(label string) (all []holding) {
	for _, version := range n.versions {
		all = append(all, holding{what: "a version of " + label, content: version, claim: label})
	}
	return all
}

func (f *names) holdings() (all []holding) {
	for _, label := range sorted(f.published) {
		all = append(all, f.published[label].holdings(label)...)
	}
	return all
}

func (f *names) check() {
	expect(f.caller, "the names of "+f.name, sorted(f.published), func(p peer) ([]string, error) {
		all, err := p.api.Names(p.ctx)
		var labels []string
		for _, n := range all {
			if strings.Contains(n.Label, "-name") && (f.tenants || n.Account == f.id) {
				labels = append(labels, n.Label)
			}
		}
		slices.Sort(labels)
		return labels, err
	})
	for _, label := range sorted(f.published) {
		expect(f.caller, label, f.published[label], stateOfName(label))
		f.expectName(label, f.published[label])
	}
}

func (f *names) giveTo(other feature) { move(f.published, other.(*names).published) }

func (f *names) clear() {
	for _, label := range sorted(f.published) {
		f.remove(label)
	}
}

func listNames(p peer) (lines []string, err error) {
	all, err := p.api.Names(p.ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range all {
		n.Gateway, n.LocalURL = "", "" // each peer has its own
		line, err := json.Marshal(n)
		if err != nil {
			return nil, err
		}
		lines = append(lines, string(line))
	}
	return lines, nil
}
