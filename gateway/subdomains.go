package gateway

import (
	"slices"
	"strings"

	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/kubo/config"
)

// SubdomainHosts returns, in order, the hosts that serve a published name at LABEL.ipns.HOST. It
// takes the node's settings and Options.Hosts, and leaves out wildcards and entries with a port.
func SubdomainHosts(gw config.Gateway, hosts map[string]Host) (names []string) {
	for name, rule := range newHostRules(gw, hosts).named {
		if servesLabels(rule) && !strings.ContainsAny(name, "*:") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// servesLabels reports whether a gateway host serves published names at LABEL.ipns.HOST.
func servesLabels(rule *boxo.PublicGateway) bool {
	return rule.UseSubdomains && rule.DeserializedResponses && hasPath(rule, "/ipns")
}
