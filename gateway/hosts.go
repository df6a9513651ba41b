package gateway

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/gateway/content"
	"github.com/underlay/underlay/internal/gatewayconf"
)

// Host defines the content that the gateway serves under one host name.
type Host = gatewayconf.Host

// ruleOf returns a host's rule in boxo's form.
func ruleOf(h Host) *boxo.PublicGateway {
	rule := &boxo.PublicGateway{
		Paths:         h.Paths,
		UseSubdomains: h.Kind == gatewayconf.Subdomain,
		// The same host with and without TLS. A certificate covers one label only.
		InlineDNSLink:         h.Kind == gatewayconf.Subdomain,
		NoDNSLink:             !h.ServesDNSLink(),
		DeserializedResponses: h.Kind != gatewayconf.Trustless,
	}
	switch {
	case !h.ServesPaths():
		rule.Paths = nil
	case len(h.Paths) == 0:
		rule.Paths = gatewayconf.Paths()
	}
	return rule
}

// hostRules define the allowed content of each host. Boxo's own table uses the exact text of the
// Host header, so a wildcard, a port or different letter case would bypass it.
type hostRules struct {
	named        map[string]*boxo.PublicGateway
	servesOthers bool // hosts without an entry serve content by path
	deserialise  bool // these hosts also serve formats that a client cannot verify
	noDNSLink    bool // these hosts serve no website
}

// newHostRules merges kubo's default, the hosts in the node's settings and the hosts in the
// options. Later ones have precedence. A host name set to null removes the default.
func newHostRules(gw config.Gateway, hosts map[string]Host) hostRules {
	rules := hostRules{servesOthers: true, noDNSLink: gw.NoDNSLink,
		deserialise: gw.DeserializedResponses.WithDefault(config.DefaultDeserializedResponses)}
	// kubo leaves DeserializedResponses unset here, so "localhost" serves only raw blocks on port 80,
	// although all other ports serve pages. Here all ports follow the general setting.
	rules.named = map[string]*boxo.PublicGateway{"localhost": {
		Paths:                 []string{"/ipfs/", "/ipns/", "/p2p/", routingPath},
		UseSubdomains:         true,
		DeserializedResponses: rules.deserialise,
	}}
	for name, spec := range gw.PublicGateways {
		if spec == nil {
			delete(rules.named, name)
			continue
		}
		rules.named[name] = &boxo.PublicGateway{
			Paths:                 spec.Paths,
			UseSubdomains:         spec.UseSubdomains,
			NoDNSLink:             spec.NoDNSLink,
			InlineDNSLink:         spec.InlineDNSLink.WithDefault(config.DefaultInlineDNSLink),
			DeserializedResponses: spec.DeserializedResponses.WithDefault(rules.deserialise),
		}
	}
	for name, h := range hosts {
		if name != gatewayconf.OtherHosts {
			rules.named[name] = ruleOf(h)
			continue
		}
		rules.noDNSLink = !h.ServesDNSLink()
		rules.servesOthers = h.ServesPaths()
		rules.deserialise = h.Kind != gatewayconf.Trustless
	}
	return rules
}

// ruleFor returns the rule of a host.
func (h hostRules) ruleFor(host string) (*boxo.PublicGateway, bool) {
	if rule, ok := h.named[host]; ok {
		return rule, true
	}
	name := hostOnly(host)
	if rule, ok := h.named[name]; ok {
		return rule, true
	}
	_, parent, _ := strings.Cut(name, ".")
	rule, ok := h.named["*."+parent]
	return rule, ok
}

// serves reports whether a host has one of gatewayconf.Paths.
func (h hostRules) serves(host, path string) bool {
	if rule, named := h.ruleFor(host); named {
		return hasPath(rule, path)
	}
	return h.servesOthers
}

// servesFiles reports whether a request's path is always the content path of a file on its host.
// Other hosts may have a website, or serve less.
func (h hostRules) servesFiles(r *http.Request) bool {
	if !isContentPath(r.URL.Path) {
		return false
	}
	host, namespace := r.Host, r.URL.Path[:len("/ipfs")]
	if rule, named := h.ruleFor(host); named {
		return !rule.UseSubdomains && rule.DeserializedResponses && hasPath(rule, namespace) &&
			h.named[hostOnly(host)] == rule // a published name may have a host below a wildcard
	}
	return h.servesOthers && h.deserialise && isAddress(hostOnly(host))
}

func hasPath(rule *boxo.PublicGateway, path string) bool {
	return slices.Contains(rule.Paths, path) || slices.Contains(rule.Paths, path+"/")
}

func isAddress(host string) bool {
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil
}

// origin describes the host of a request that boxo has translated, and reports whether it serves
// content.
func (h hostRules) origin(ctx context.Context) (o content.Origin, served bool) {
	host, known := ctx.Value(boxo.GatewayHostnameKey).(string)
	o.Subdomain = ctx.Value(boxo.SubdomainHostnameKey) != nil
	if o.Subdomain || ctx.Value(boxo.DNSLinkHostnameKey) != nil {
		o.OwnHost = host
	}
	o.Trustless = h.servesOthers && !h.deserialise
	if rule, named := h.ruleFor(host); named {
		o.Trustless = !rule.DeserializedResponses
	}
	return o, known || h.servesOthers
}

// withCanonicalHost sets r.Host to the canonical name of the requested host. It removes a trailing
// dot, normalizes case and uses the name that a balancer forwards. The labels before a namespace
// are content and stay as they are.
func withCanonicalHost(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := r.Host
		if forwarded := r.Header.Get("X-Forwarded-Host"); forwarded != "" {
			host = forwarded
			r.Header.Del("X-Forwarded-Host")
		}
		r.Host = canonicalHost(host)
		next.ServeHTTP(w, r)
	})
}

func canonicalHost(host string) string {
	if strings.HasPrefix(host, "[") { // an IPv6 address
		return host
	}
	if !strings.ContainsFunc(host, unicode.IsUpper) && !strings.HasSuffix(host, ".") &&
		!strings.Contains(host, ".:") {
		return host // the usual case
	}
	name := hostOnly(host)
	port := strings.TrimPrefix(host, name)
	labels := strings.Split(strings.TrimSuffix(name, "."), ".")
	content := max(0, slices.IndexFunc(labels, func(l string) bool {
		return strings.EqualFold(l, "ipfs") || strings.EqualFold(l, "ipns")
	}))
	for i := content; i < len(labels); i++ {
		labels[i] = strings.ToLower(labels[i])
	}
	return strings.Join(labels, ".") + port
}

// isContentHost reports whether a host is like <CID>.ipfs.example.org, whose whole path belongs to
// the content.
func isContentHost(host string) bool {
	if !strings.Contains(host, ".ip") && !strings.Contains(host, ".p2p") {
		return false // the usual case; this runs for every request
	}
	labels := strings.Split(hostOnly(host), ".")
	for _, l := range labels[1:] {
		switch l {
		case "ipfs", "ipns", "p2p", "ipld":
			return true
		}
	}
	return false
}

func hostOnly(host string) string {
	if h, _, err := net.SplitHostPort(host); err == nil {
		return h
	}
	return host
}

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
