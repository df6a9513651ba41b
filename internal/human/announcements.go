package human

import (
	"cmp"
	"fmt"
	"time"

	"github.com/underlay/underlay/api"
)

// Announcements formats the announcements of the reachable members.
func Announcements(all []api.Announcement, now time.Time) (lines []string) {
	for _, a := range all {
		switch by := cmp.Or(a.PeerName, a.Peer); {
		case a.Error != "":
		case a.At.IsZero():
			lines = append(lines, "not yet announced by "+by)
		case a.Until.Before(now):
			lines = append(lines, fmt.Sprintf("announced by %s %s, expired", by, Ago(a.At, now)))
		default:
			lines = append(lines, fmt.Sprintf("announced by %s %s, valid until %s", by, Ago(a.At, now),
				a.Until.UTC().Format("2006-01-02 15:04 MST")))
		}
	}
	return lines
}
