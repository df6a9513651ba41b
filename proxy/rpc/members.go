package rpc

import (
	"net/http"
	"slices"

	"github.com/underlay/underlay/peer/pins/prefetch"
	"github.com/underlay/underlay/proxy/member"
)

// movePeer turns the parameter that selects a peer into the header. The few commands for which kubo
// has an option of that name keep it.
func movePeer(options map[string][]string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodOptions && !slices.Contains(options[commandOf(r)], member.Parameter) {
			var err error
			if r, err = member.MoveParameter(r); err != nil {
				writeFailure(w, err)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// nodePath is the prefix under which members run commands on each other's own node.
const nodePath = "/node"

// serveMembers serves other members: the requests of their clients, and commands on this peer's
// own node.
func serveMembers(o Options, forClients, own http.Handler) {
	forClients, own = withRelay(forClients), withRelay(own)
	o.Peers.Handle("/", forClients)
	o.Peers.Handle(tenantPath+"/", http.StripPrefix(tenantPath, forClients))
	o.Peers.Handle(nodePath+"/", http.StripPrefix(nodePath, own))
	part := detachFromCaller(o.Stopping, own)
	o.Peers.Handle(ownFanOutPath+"/", http.StripPrefix(ownFanOutPath, part))
	o.Peers.Handle(fanOutPath+"/",
		http.StripPrefix(fanOutPath, checkDials(o.Dials, o.Node.DNSResolver, part)))
	o.Peers.Handle(hashesPath, serveHashes(o.Node))
	o.Peers.Handle(filesPath, o.Files)
	o.Peers.Handle(prefetch.Path, o.Prefetch)
}
