package overview

import (
	"maps"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// AdminToken names the admin token in use among the SettingDigests, wherever it comes from.
const AdminToken = "api.admin_token"

// mismatchAlerts returns an alert for each setting that must agree and does not. It compares the
// responding members that report the setting. Waiting never ends these alerts, so they enter
// neither the caution nor the margin.
func (d draft) mismatchAlerts() (found []api.Alert) {
	peers := make(map[string]map[string][]string) // by setting and digest
	for _, p := range d.Peers {
		if !p.Answers() {
			continue
		}
		for setting, digest := range d.digests[p.ID] {
			if peers[setting] == nil {
				peers[setting] = make(map[string][]string)
			}
			peers[setting][digest] = append(peers[setting][digest], p.Label())
		}
	}
	for _, setting := range slices.Sorted(maps.Keys(peers)) {
		if len(peers[setting]) < 2 {
			continue
		}
		repair := "Clients get different results from these peers. Give them the same value, and " +
			"restart the changed ones."
		if setting == AdminToken {
			repair = "Each of these tokens controls the whole cluster. Give all peers the current one, " +
				"and reload the changed ones."
		}
		found = append(found, api.Alert{Kind: api.AlertMismatch, Repair: repair,
			Text: "The setting " + setting + " differs: " + describeGroups(peers[setting]) + "."})
	}
	return found
}

// describeGroups says which peers share a value. It shows no value, because only administrators may
// read settings.
func describeGroups(byDigest map[string][]string) string {
	var groups []string
	for digest, peers := range byDigest {
		if digest != "" {
			groups = append(groups, strings.Join(peers, ", "))
		}
	}
	slices.Sort(groups)
	text := "one value on " + strings.Join(groups, "; another on ")
	if unset := byDigest[""]; unset != nil {
		text += "; not set on " + strings.Join(unset, ", ")
	}
	return text
}

// settingAlerts returns an alert if the members' settings name different numbers of copies.
func (d draft) settingAlerts() []api.Alert {
	// names maps each configured number of copies to the members that have it in their settings.
	names := make(map[string][]string)
	for _, p := range d.Peers {
		if c := p.CopiesSetting; c != nil && p.Answers() {
			copies := human.Copies(c.Min, c.Max)
			names[copies] = append(names[copies], p.Label())
		}
	}
	if len(names) < 2 {
		return nil
	}
	var parts []string
	for _, copies := range slices.Sorted(maps.Keys(names)) {
		parts = append(parts, copies+" on "+strings.Join(names[copies], ", "))
	}
	return []api.Alert{{Kind: api.AlertSettings,
		Text: "The peers' settings name different numbers of copies: " + strings.Join(parts, "; ") + ".",
		Repair: "Set cluster.replication_min and cluster.replication_max alike on all peers. " +
			"\"underlay copies\" shows the number in use."}}
}
