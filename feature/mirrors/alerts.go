package mirrors

import (
	"context"
	"fmt"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/overview"
)

// crowdedShares divides the current content that a mirror could hold. Dropped pieces may keep one
// share out without an alert.
const crowdedShares = 4

// cost estimates the bytes that some pieces count toward the limit.
func (c pieceCount) cost() uint64 { return max(c.Bytes, uint64(c.Pieces)*minCost) }

// isCrowded reports whether dropped pieces keep much of the current content out.
func (m *mirror) isCrowded() bool {
	t := m.Totals
	possible := min(m.Max, t.Held.cost()+t.Missing.cost())
	return !m.Removing && t.Missing.Pieces > 0 &&
		remainder(m.Max, t.Expiring) < possible-possible/crowdedShares
}

// allNotes adds the notes about the mirror's room to those about its source.
func (m *mirror) allNotes() string {
	notes := m.Notes
	switch {
	case m.isCrowded():
		notes += fmt.Sprintf("\n%s that the source has dropped keep current content out; lower "+
			"--keep-for or raise --max with \"underlay mirrors set %s\"",
			human.Size(m.Totals.Dropped.Bytes), m.Name)
	case m.Totals.Waiting > 0:
		notes += "\nsome changed pieces stay at their old versions until there is room and a holder " +
			"replies; a full mirror makes some room each day, and a higher --max at once"
	}
	if m.EarlierRoot != "" && (!m.Refreshing || m.Problem != "") {
		notes += "\nthe current version does not lead to all held content; open the earlier root " +
			"/ipfs/" + m.EarlierRoot
	}
	return strings.TrimSpace(notes)
}

func (m *Mirrors) report(ctx context.Context, v *api.Vitals) {
	// A health report leaves out anything that it cannot read.
	all, _ := m.table.Readable(consensus.WithStale(ctx), func(u records.UnreadableRecord) {
		v.FailingMirrors = append(v.FailingMirrors, u.ID)
	})
	for _, r := range all {
		if r.Value.Problem != "" {
			v.FailingMirrors = append(v.FailingMirrors, r.ID)
		}
		if r.Value.describe().IsPartial() {
			v.PartialMirrors++
		}
		if r.Value.isCrowded() || r.Value.Totals.Waiting > 0 && !r.Value.Removing {
			v.CrowdedMirrors = append(v.CrowdedMirrors, r.ID)
		}
	}
}

func alerts(o *api.Overview) []api.Alert {
	failing := overview.NamesAlert(o, func(p api.PeerOverview) []string { return p.FailingMirrors },
		api.Alert{Kind: api.AlertMirrors,
			Text:   "These mirrors cannot follow their sources, but keep their content",
			Repair: "\"underlay mirrors ls\" names the problems. The mirrors retry by themselves."})
	crowded := overview.NamesAlert(o, func(p api.PeerOverview) []string { return p.CrowdedMirrors },
		api.Alert{Kind: api.AlertMirrors,
			Text:   "In these mirrors, dropped content or old versions keep current content out",
			Repair: "Lower --keep-for or raise --max with \"underlay mirrors set NAME\"."})
	return append(failing, crowded...)
}
