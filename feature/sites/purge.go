package sites

import (
	"strings"

	"github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/peer/shared/cdn"
	"github.com/underlay/underlay/peer/shared/keys"
)

// queuePurge returns the operation that makes the CDN drop all addresses of a name, as they are
// before and after an attempt.
func (s *Sites) queuePurge(id string, st *attempt) pinset.Op {
	return s.purgeOp(id, st.target.key.Name, st.before.Site, st.after)
}

// purgeOp is queuePurge for the two states of a name.
func (s *Sites) purgeOp(id string, name ipns.Name, before, after keys.Site) pinset.Op {
	paths := []string{"/ipns/" + name.String(), "/ipns/" + name.Peer().String()}
	var hosts []string
	for _, address := range unique(append(addressesOf(before), addressesOf(after)...)) {
		paths = append(paths, "/ipns/"+address)
		if strings.Contains(address, ".") { // a custom domain
			hosts = append(hosts, address, domains.WWWCounterpart(address))
			continue
		}
		if host := s.o.Domains.HostOf(address); host != "" {
			paths = append(paths, "/ipns/"+host)
			hosts = append(hosts, host)
		}
	}
	return cdn.QueueName(id, paths, hosts)
}
