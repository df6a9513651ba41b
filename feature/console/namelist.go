package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/access"
)

// searchedPins is how many of the latest pins the search opens, if they are folders.
const searchedPins = 200

// nameRow is a name in the list of content.
type nameRow struct {
	row
	Published wire.Name
	State     pinState
}

// addNames adds the matching names to the first page of the list, and the files that a search
// finds.
func (c *call) addNames(d *pinsData, all []wire.Name) {
	if d.After+d.Before+d.Project+d.CID+d.Name+d.Meta != "" {
		return
	}
	words := newMatcher(d.Text)
	c.sortNames(all, d.Sort)
	d.Top = !d.Searches()
	if d.Text != "" {
		folders, allKnown := c.foldersToSearch(all, d.hides)
		found, complete := c.findFiles(c.ctx, folders, words)
		private, allPrivate := c.findPrivate(words)
		d.Files = append(private, c.rows(found...)...)
		if !allKnown || !complete || !allPrivate {
			d.Notes = append(d.Notes, "The search did not cover all folders, so there may be more files.")
		}
	}
	all, d.Pager = pageOf(c.r, slices.DeleteFunc(all, func(n wire.Name) bool {
		return !words.matches(append([]string{n.Title, n.Label, n.Current().File}, n.Hosts...)...)
	}), d.url())
	states := c.nameStates(all...)
	for i, shown := range c.rows(c.tops(all)...) {
		d.Names = append(d.Names, nameRow{shown, all[i], states[i]})
	}
}

// tops returns the current versions of names. A version that is a path has no CID here.
func (c *call) tops(names []wire.Name) (tops []located) {
	for _, n := range names {
		top := located{place: c.namePlace(n), path: "/"}
		if v := n.Current(); v.Path == "" {
			top.Name = v.File
			top.Hash = v.Cid
		}
		tops = append(tops, top)
	}
	return tops
}

// versionPins returns the CIDs that are pinned only as versions of names.
func (c *call) versionPins(names []wire.Name) map[api.Cid]bool {
	only := make(map[api.Cid]bool)
	for _, n := range names {
		for _, v := range n.Versions {
			cid, err := api.DecodeCid(v.Cid)
			if err != nil || n.Plain {
				continue
			}
			claims, err := c.o.Pins.Owners(consensus.WithStale(c.ctx), cid)
			if err == nil && !slices.ContainsFunc(claims, isOwnClaim) {
				only[cid] = true
			}
		}
	}
	return only
}

func isOwnClaim(c pinset.Claim) bool { return !strings.HasPrefix(c.Owner, consensus.ForName) }

// sortNames sorts names in one of the orders of pinSorts.
func (c *call) sortNames(names []wire.Name, sort string) {
	var known map[string]ContentInfo
	if sort == bySize {
		known = c.describe(c.ctx, hashes(c.tops(names))...)
	}
	slices.SortStableFunc(names, func(a, b wire.Name) int {
		if sort == byName {
			return cmp.Compare(strings.ToLower(a.Called()), strings.ToLower(b.Called()))
		}
		v := a.Current()
		w := b.Current()
		return cmp.Or(cmp.Compare(known[w.Cid].Bytes, known[v.Cid].Bytes),
			w.Latest().At.Compare(v.Latest().At))
	})
}

// foldersToSearch returns the folders that a search opens. complete is false if a read has failed.
func (c *call) foldersToSearch(names []wire.Name,
	hides func(api.Pin) bool) (tops []located, complete bool) {
	tops = c.tops(names)
	latest, _, err := pins.CollectMatches(c.ctx, c.listed(), pins.Query{ByDate: true, Backward: true,
		Limit: searchedPins, Keep: func(p api.Pin) bool { return !hides(p) },
		Stop: func(scanned int) bool { return scanned >= maxScanned }})
	complete = err == nil
	for _, p := range latest {
		tops = append(tops, c.pinTop(nameOr(p.Name, p.Cid), p.Cid))
	}
	known := c.describe(c.ctx, hashes(tops)...)
	tops = slices.DeleteFunc(tops, func(at located) bool { return !isFolder(known[at.Hash].Kind) })
	files := c.filesPlace()
	if !consensus.IsStale(c.ctx) && c.can(filesRoot, access.Read) {
		root, err := files.stat("/")
		if err != nil {
			return tops, false
		}
		tops = append(tops, located{root, files, "/"})
	}
	return tops, complete
}

// nameStates returns the states of names, with the copies of their current versions.
func (c *call) nameStates(names ...wire.Name) []pinState {
	var pins []api.Pin
	for _, n := range names {
		if cid, err := api.DecodeCid(n.Current().Cid); err == nil {
			if pin, _, err := c.o.Pins.PinRevision(consensus.WithStale(c.ctx), cid); err == nil {
				pins = append(pins, pin)
			}
		}
	}
	listed, _ := c.withStates(c.ctx, pins) // the copies are only a detail
	states := make([]pinState, len(names))
	for i, n := range names {
		s := &states[i]
		for _, p := range listed {
			if p.Pin.Cid.String() == n.Current().Cid {
				*s = p.State
			}
		}
		switch {
		case n.Gone != nil:
			s.state = state{"bad", "taken down"}
		case n.Current().Target() == "":
			s.state = state{"warn", "only a preview"}
		case s.settled || s.Text == "":
			s.state = onlineState(n)
		}
	}
	return states
}
