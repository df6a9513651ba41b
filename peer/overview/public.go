package overview

import (
	"fmt"
	"time"

	"github.com/underlay/underlay/api"
)

// publicTimeout is how long a peer may take after its start to connect to the public network.
const publicTimeout = 30 * time.Second

// publicAlerts lists the problems of a peer with the public IPFS network.
func publicAlerts(p api.PeerOverview) []api.Alert {
	switch v := p.Public; {
	case v == nil:
	case v.Known == 0 && time.Since(p.Started) > publicTimeout:
		return []api.Alert{{Kind: api.AlertPublic, Peer: p.ID,
			Text: fmt.Sprintf("%s knows no node of the public IPFS network, so neither finds the "+
				"content of the other.", p.Label()),
			Repair: "Allow connections from its machine to the internet, on TCP and UDP. If the " +
				"bootstrappers are gone, name a working node in ipfs.Bootstrap or with \"ipfs bootstrap " +
				"add\"; \"underlay peers bootstrap\" prints the nodes of another cluster."}}
	case v.Known > 0 && v.Check != nil && v.Check.Failure != "":
		return []api.Alert{{Kind: api.AlertUnfetchable, Peer: p.ID,
			Text: fmt.Sprintf("According to %s, strangers cannot fetch %s.", p.Label(), v.Check.Failure),
			Repair: "Its log names the content, and \"underlay check\" shows each step. Set " +
				"public_network to false if the cluster need not be public."}}
	}
	return nil
}
