package coldstores

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/overview"
)

// Section returns the part of the cold packs in the overview.
func (s *Stores) Section() overview.Section {
	return overview.Section{Summarize: alerts, Report: func(ctx context.Context, v *api.Vitals) {
		if v.Cold == nil {
			return
		}
		switch err := s.checkNoTrial(ctx); {
		case err == nil:
			v.Cold.Unused = s.Unused()
		case errors.Is(err, trial.ErrTrial):
			s.unused.Store(nil) // a search before the restore may have found the original's stores
		}
	}}
}

// Unused returns the stores that the last search has found without a member.
func (s *Stores) Unused() []string {
	if unused := s.unused.Load(); unused != nil {
		return *unused
	}
	return nil
}

func alerts(o *api.Overview) (all []api.Alert) {
	for _, p := range o.Peers {
		if p.Answers() && p.Cold != nil {
			all = slices.Concat(all, placeAlerts(p), objectAlerts(p), sharingAlerts(*o, p))
		}
	}
	unused := func(p api.PeerOverview) []string {
		if p.Cold == nil {
			return nil
		}
		return slices.DeleteFunc(slices.Clone(p.Cold.Unused),
			func(id string) bool { return len(usersOf(*o, id)) > 0 })
	}
	return append(all, overview.NamesAlert(o, unused, api.Alert{Kind: api.AlertCold,
		Text:   "No member uses these cold stores, which still take space",
		Repair: "\"underlay cold ls\" shows them, and \"underlay cold rm STORE\" deletes one."})...)
}

func alert(p api.PeerOverview, grave bool, text, repair string) api.Alert {
	return api.Alert{Kind: api.AlertCold, Peer: p.ID, Grave: grave, Text: text, Repair: repair}
}

// placeAlerts returns an alert if a peer's requests to its place fail, or are too slow.
func placeAlerts(p api.PeerOverview) (all []api.Alert) {
	const repair = "Check the place, and the settings storage.cold and storage.s3_*. The peer " +
		"resumes by itself."
	c := p.Cold
	if c.Doubt != "" && c.ArchivedPacks == 0 {
		all = append(all, alert(p, true, fmt.Sprintf("The cold copies of %s do not count: %s.",
			p.Label(), c.Doubt), repair))
	}
	room := fmt.Sprintf("Its disk has room for %s.", human.Size(c.DiskMax-min(c.DiskUsed, c.DiskMax)))
	switch {
	case c.Failure != "" && len(all) == 0 && !c.Expires:
		text := fmt.Sprintf("The cold packs of %s have a problem: %s.", p.Label(), c.Failure)
		if p.Space() != p.Disk { // a failed deletion does not stop the uploads
			text += " " + room
		}
		all = append(all, alert(p, false, text, ""))
	case c.Failure == "" && c.Doubt == "" && c.Waiting > c.DiskMax/2:
		all = append(all, alert(p, false, fmt.Sprintf("%s has %s to upload to %s. %s", p.Label(),
			human.Size(c.Waiting), c.Place, room),
			"Writes wait for the uploads when the disk is full. If this lasts, check the network."))
	}
	return all
}

// objectAlerts returns the alerts about the objects of a peer's store.
func objectAlerts(p api.PeerOverview) (all []api.Alert) {
	c := p.Cold
	if c.AbsentPacks > 0 {
		all = append(all, alert(p, true, fmt.Sprintf("%s misses %s in %s.", p.Label(),
			human.Plural(c.AbsentPacks, "cold pack"), c.Place),
			"The peer fetches their blocks from other members. If no member has them, bring back the "+
				"objects from the bucket's versions, or restore a backup."))
	}
	if c.ArchivedPacks > 0 {
		all = append(all, alert(p, true, fmt.Sprintf("The cold copies of %s do not count: %s has "+
			"archived %s.", p.Label(), c.Place, human.Plural(c.ArchivedPacks, "pack")),
			"Remove the bucket's rule that archives objects, and move them back to a class of storage "+
				"that can be read at once."))
	}
	if c.Expires {
		all = append(all, alert(p, true, fmt.Sprintf("A rule of %s will delete the cold packs of %s.",
			c.Place, p.Label()),
			"Remove the bucket's rule that expires current objects. Until then the peer keeps new "+
				"content on its disk."))
	}
	return all
}

// sharingAlerts returns an alert if another disk uses a peer's store. Several members with one store
// get one alert.
func sharingAlerts(o api.Overview, p api.PeerOverview) []api.Alert {
	var users []string
	for _, other := range o.Peers {
		if other.Answers() && other.Cold != nil && other.Cold.Store == p.Cold.Store {
			if len(users) == 0 && other.ID != p.ID {
				return nil
			}
			users = append(users, other.Label())
		}
	}
	switch {
	case len(users) > 1:
		return []api.Alert{alert(p, true, fmt.Sprintf("%s use the same cold store %s, so their cold "+
			"copies are only one.", strings.Join(users, " and "), p.Cold.Store),
			"Stop the peer that has the copied disk, delete ipfs/packs in its data directory, and "+
				"start it again.")}
	case p.Cold.OtherDisk:
		return []api.Alert{alert(p, false, fmt.Sprintf("Another disk has used the cold store of %s, "+
			"so nothing is deleted from it.", p.Label()),
			"Stop any peer that runs on a copy of this disk. Deletions resume eight days later, also "+
				"after the disk was restored from a snapshot.")}
	}
	return nil
}
