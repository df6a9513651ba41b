package rpc

import (
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/member"
)

// routeNetwork applies the rules of ruleOf to requests that come through a balancer and name no
// peer. It passes all others to next.
func routeNetwork(o Options, peers *member.Router, next http.Handler) http.Handler {
	agreed := member.AgreedRouter{Peers: peers, Record: o.Agreement}
	all := fanOut{peers: o.Peers}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch ruleFor(o, r) {
		case everyMember:
			next.ServeHTTP(w, withWrapper(r, all.wrap))
		case agreedOnly:
			agreed.Require(w, asOneNode(r))
		case agreedMember, agreedForNames:
			agreed.Prefer(w, asOneNode(r))
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// ruleFor returns the rule for a client's request.
func ruleFor(o Options, r *http.Request) nodeRule {
	command := commandOf(r)
	rule := ruleOf(command)
	switch {
	case rule == noRule, r.Method != http.MethodPost, member.NamedPeer(r) != "",
		!proxy.ThroughBalancer(r, o.Balanced):
		return thisPeer
	case rule == agreedForNames && o.Node.PSRouter == nil,
		rule == everyMember && isOffline(r), changesSettings(r):
		return thisPeer
	case command == "ping" && slices.ContainsFunc(r.URL.Query()["arg"], isAddress):
		return thisPeer // only this peer's api.dial_networks has allowed the address
	}
	return rule
}

// isAddress reports whether an argument has more than the ID of a node, which may follow /p2p/.
func isAddress(arg string) bool { return strings.Count(arg, "/") > 2 }
