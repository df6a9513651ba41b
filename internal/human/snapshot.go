package human

import (
	"strings"

	"github.com/underlay/underlay/api"
)

// Snapshot says whether a snapshot is complete, or why it is not.
func Snapshot(s api.Snapshot) string {
	if s.Complete {
		return "complete" + map[string]string{api.Unauthenticated: ", not authenticated",
			api.OtherSecret: ", needs another secret"}[s.Authentication]
	}
	var why []string
	add := func(applies bool, text string) {
		if applies {
			why = append(why, text)
		}
	}
	add(s.Error != "" && s.Archived == 0, "damaged or missing")
	add(s.Lacking > 0, "lacks "+Plural(s.Lacking, "root"))
	add(s.Damaged > 0, Plural(s.Damaged, "file")+" damaged or missing")
	add(s.Archived > 0, Plural(s.Archived, "file")+" archived")
	add(s.Authentication == api.Stripped, "authentication stripped")
	add(s.Authentication == api.Forged, "changed since it was authenticated")
	if len(why) == 0 {
		return "incomplete"
	}
	return "incomplete: " + strings.Join(why, ", ")
}

// Authentication says why a snapshot is not known to be authentic, or returns "".
func Authentication(result string) string {
	return map[string]string{
		api.Unauthenticated: "it is not authenticated, like all snapshots of release 0.4",
		api.OtherSecret:     "it was made with another cluster secret",
		api.Stripped: "its authentication is missing; somebody has stripped it, unless a peer of " +
			"release 0.4 made it during an upgrade",
		api.Forged: "it fails its authentication, so it has been changed",
	}[result]
}

// SameDiskWarning says that backups are on a disk of a peer, or returns "" without a peer.
func SameDiskWarning(peer string) string {
	if peer == "" {
		return ""
	}
	return "on the same disk as the data or the system of " + peer + ", and would be lost with " +
		"that machine; is the destination mounted?"
}
