package console

import (
	"cmp"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/access"
)

// searchedPins is how many of the latest pins a search looks into for matching files.
const searchedPins = 200

// nameRow is the row of a published name in the content list.
type nameRow struct {
	row
	Published api.Name
	State     pinState
}

// addNames adds the matching published names to the first page of the content list. For a text
// search, it also adds the matching files inside folders.
func (pg *listPages) addNames(c *call, d *pinsData, all []api.Name) {
	if d.After+d.Before+d.Project+d.Name != "" {
		return
	}
	words := newMatcher(d.Text)
	pg.sortNames(c, all, d.Sort)
	d.Top = !d.HasCriteria()
	if d.Text != "" {
		folders, allKnown := pg.foldersToSearch(c, all, d.hides)
		found, complete := pg.reader.findFiles(c.ctx, folders, words)
		private, allPrivate := pg.private.findPrivate(c, words)
		d.Files = append(private, pg.reader.rows(c, found...)...)
		if !allKnown || !complete || !allPrivate {
			d.Notes = append(d.Notes, "The search did not cover all folders, so there may be more files.")
		}
	}
	all, d.Pager = pageOf(c.r, slices.DeleteFunc(all, func(n api.Name) bool {
		return !words.matches(append([]string{n.Title, n.Label, n.Current().File}, n.Hosts...)...)
	}), d.url())
	states := pg.pins.nameStates(c, all...)
	for i, shown := range pg.reader.rows(c, pg.trees.rootsOfNames(c, all)...) {
		d.Names = append(d.Names, nameRow{shown, all[i], states[i]})
	}
}

// rootsOfNames returns the root entry of each name's current version. An entry's CID is empty if
// the version points to a path rather than a CID.
func (f *treeFinder) rootsOfNames(c *call, names []api.Name) (tops []treeEntry) {
	for _, n := range names {
		top := treeEntry{tree: f.nameTree(c, n), path: "/"}
		if v := n.Current(); v.Path == "" {
			top.Name = v.File
			top.Hash = v.Cid
		}
		tops = append(tops, top)
	}
	return tops
}

// versionPins returns the CIDs that are pinned only as versions of names.
func (ps pinStore) versionPins(c *call, names []api.Name) map[clusterapi.Cid]bool {
	only := make(map[clusterapi.Cid]bool)
	for _, n := range names {
		for _, v := range n.Versions {
			cid, err := clusterapi.DecodeCid(v.Cid)
			if err != nil || n.Plain {
				continue
			}
			claims, err := ps.Owners(consensus.WithStale(c.ctx), cid)
			if err == nil && !slices.ContainsFunc(claims, isOwnClaim) {
				only[cid] = true
			}
		}
	}
	return only
}

func isOwnClaim(c pinset.Claim) bool { return !strings.HasPrefix(c.Owner, authz.ForName) }

// sortNames sorts names in one of the orders of pinSorts.
func (pg *listPages) sortNames(c *call, names []api.Name, sort string) {
	var known map[string]ContentInfo
	if sort == bySize {
		known = pg.reader.describe(c.ctx, hashes(pg.trees.rootsOfNames(c, names))...)
	}
	slices.SortStableFunc(names, func(a, b api.Name) int {
		if sort == byName {
			return cmp.Compare(strings.ToLower(a.Called()), strings.ToLower(b.Called()))
		}
		v := a.Current()
		w := b.Current()
		return cmp.Or(cmp.Compare(known[w.Cid].Bytes, known[v.Cid].Bytes),
			w.Latest().At.Compare(v.Latest().At))
	})
}

// foldersToSearch returns the root folders in which a search looks for files. complete is false if
// a read has failed.
func (pg *listPages) foldersToSearch(c *call, names []api.Name,
	hides func(clusterapi.Pin) bool) (tops []treeEntry, complete bool) {
	tops = pg.trees.rootsOfNames(c, names)
	q := pins.Query{ByDate: true, Backward: true, Limit: searchedPins,
		Keep: func(p clusterapi.Pin) bool { return !hides(p) },
		Stop: func(scanned int) bool { return scanned >= maxScanned }}
	latest, _, err := pins.CollectMatches(c.ctx, pg.finder.listScanner(c), q)
	complete = err == nil
	for _, p := range latest {
		tops = append(tops, pg.trees.rootOfPin(c, nameOr(p.Name, p.Cid), p.Cid))
	}
	known := pg.reader.describe(c.ctx, hashes(tops)...)
	tops = slices.DeleteFunc(tops, func(at treeEntry) bool { return !isFolder(known[at.Hash].Kind) })
	files := mfsTree(c)
	if !consensus.IsStale(c.ctx) && c.can(filesRoot, access.Read) {
		root, err := files.stat("/")
		if err != nil {
			return tops, false
		}
		tops = append(tops, treeEntry{root, files, "/"})
	}
	return tops, complete
}

// nameStates returns the status label of each name, with the number of peers that store its current
// version.
func (ps pinStore) nameStates(c *call, names ...api.Name) []pinState {
	var pins []clusterapi.Pin
	for _, n := range names {
		if cid, err := clusterapi.DecodeCid(n.Current().Cid); err == nil {
			if pin, _, err := ps.PinRevision(consensus.WithStale(c.ctx), cid); err == nil {
				pins = append(pins, pin)
			}
		}
	}
	// If this read fails, the page omits the numbers of copies.
	listed, _ := ps.withStates(c.ctx, pins)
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
