package rpc

import (
	"net/http"

	"github.com/underlay/underlay/proxy/member"
)

// named returns the peer that a request names. For repo/stat a query parameter may name it too.
func named(r *http.Request) string {
	name := member.Named(r)
	if command := commandOf(r); name == "" && (command == "repo/stat" || command == "stats/repo") {
		name = r.URL.Query().Get("peer")
	}
	return name
}

// nodePath is the prefix under which members run commands on each other's own node.
const nodePath = "/node"

// serveMembers serves other members: the requests of their clients, and commands on this peer's
// own node.
func serveMembers(o Options, forClients, own http.Handler) {
	o.Peers.Handle("/", forClients)
	o.Peers.Handle(tenantPath+"/", http.StripPrefix(tenantPath, forClients))
	o.Peers.Handle(nodePath+"/", http.StripPrefix(nodePath, own))
	o.Peers.Handle(filesPath, o.Files)
	o.Peers.Handle(prefetchPath, o.Prefetch)
}
