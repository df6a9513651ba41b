package sites

import (
	"strings"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/peer/shared/cdn"
)

// queuePurge returns the operation that makes the CDN drop all addresses of a name, as they are
// before and after a step.
func (s *Sites) queuePurge(id string, st *step) pinset.Op {
	paths := []string{"/ipns/" + st.after.IPNS, "/ipns/" + st.of.key.Name.Peer().String()}
	var hosts []string
	for _, address := range unique(append(addressesOf(st.before.Site), addressesOf(st.after)...)) {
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
