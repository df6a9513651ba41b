package overview

import (
	"fmt"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// trafficAlerts returns an alert if a peer's allowance of traffic is low or spent.
func trafficAlerts(p api.PeerOverview) []api.Alert {
	if p.Traffic == nil || p.Traffic.Allowance == nil {
		return nil
	}
	var text string
	switch a := p.Traffic.Allowance; a.State {
	case api.AllowanceLow:
		text = fmt.Sprintf("The allowance of traffic of %s is low: %s. With a fifth left, it "+
			"refuses requests without a key.", p.Label(), human.Allowance(*a))
	case api.AllowanceKeysOnly:
		text = p.Label() + " refuses requests without a key, because only a fifth of its allowance " +
			"of traffic is left."
	case api.AllowanceSpent:
		text = p.Label() + " refuses all outsiders, because its allowance of traffic is spent."
	default:
		return nil
	}
	return []api.Alert{{Kind: api.AlertTraffic, Peer: p.ID, Text: text,
		Repair: "\"underlay traffic\" shows the largest users. Wait for the refill, or raise " +
			"traffic.monthly and reload the peer."}}
}
