package sites

import (
	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/overview"
)

// certificateAlerts returns one alert for all hosts of the gateway that lack a certificate.
func certificateAlerts(o *wire.Overview) []wire.Alert {
	hosts := overview.Names(o, func(p wire.PeerOverview) []string { return p.Uncertified })
	if hosts == "" {
		return nil
	}
	return []wire.Alert{{Kind: wire.AlertHTTPS,
		Text: "These hosts have no valid certificate from the gateway's authority: " + hosts + ".",
		Repair: "\"underlay certs ls\" shows the reason. Correct it, then run \"underlay certs renew " +
			"HOST\"."}}
}
