package overview

import (
	"fmt"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// addSickness makes the members with a sick volume count as down. Their hellos name the volume,
// because such members may not reply to the survey.
func (d *draft) addSickness() {
	for i := range d.Peers {
		p := &d.Peers[i]
		if p.Sick = d.row(p.ID).Sick; len(p.Sick) > 0 {
			p.Error = human.Sickness(p.Sick)
		}
	}
}

// hasReported reports whether the vitals of p are current. Those of a sick peer may be.
func (d draft) hasReported(p api.PeerOverview) bool {
	return p.Answers() || len(p.Sick) > 0 && p.Seen.Equal(d.At)
}

func sickAlert(p api.PeerOverview) api.Alert {
	var dirs []string
	for _, v := range p.Sick {
		dirs = append(dirs, v.Dir)
	}
	return api.Alert{Grave: true, Kind: api.AlertSick, Peer: p.ID,
		Text: fmt.Sprintf("%s is sick: %s.", p.Label(), p.Error),
		Repair: "Check the disk of " + strings.Join(dirs, " and ") + ". The peer returns by itself " +
			"when the disk does. If you mount a volume again, restart the peer."}
}

// slowAlerts returns an alert if the log of p is much slower than those of the other voters.
func (d draft) slowAlerts(p api.PeerOverview) []api.Alert {
	row := d.row(p.ID)
	if !d.topology.IsSlow(row) {
		return nil
	}
	return []api.Alert{{Kind: api.AlertSlow, Peer: p.ID,
		Text: fmt.Sprintf("The log volume of %s takes %s for a sync, many times as long as those of "+
			"most voters.", p.Label(), row.SyncTime.Round(10*time.Millisecond)),
		Repair: "Check that disk, its other users and its burst credits. Writes that need this peer " +
			"are slow meanwhile."}}
}

// withSameNode returns the label of another member that runs the IPFS node of p, or "".
func (d draft) withSameNode(p api.PeerOverview) string {
	node := d.row(p.ID).Node
	for _, m := range d.topology {
		if node != "" && m.Node == node && m.ID.String() != p.ID {
			other, _ := d.Peer(m.ID.String())
			return other.Label()
		}
	}
	return ""
}
