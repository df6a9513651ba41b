package sites

import (
	"strings"

	"github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/peer/shared/cdn"
	"github.com/underlay/underlay/peer/shared/keys"
)

// purgeOp returns the operation that makes the CDN drop all addresses that a name has before and
// after a change.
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
