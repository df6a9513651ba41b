package sites

import (
	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/overview"
)

// certificateAlerts returns one alert for all hosts of the gateway without a certificate.
func certificateAlerts(o *api.Overview) []api.Alert {
	hosts := overview.Names(o, func(p api.PeerOverview) []string { return p.Uncertified })
	if hosts == "" {
		return nil
	}
	return []api.Alert{{Kind: api.AlertHTTPS,
		Text: "These hosts have no valid certificate from the gateway's authority: " + hosts + ".",
		Repair: "\"underlay certs ls\" shows the reason. Correct it, then run \"underlay certs renew " +
			"HOST\"."}}
}
