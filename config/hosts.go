package config

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/internal/human"
)

// Host is an entry of gateway.hosts.
type Host = gatewayconf.Host

func hostKinds() []string {
	return []string{gatewayconf.Deserialised, gatewayconf.Subdomain, gatewayconf.Trustless,
		gatewayconf.Website, gatewayconf.None}
}

// host reads the kind or the details of one host.
func (f *fileReader) host(n *yaml.Node, path string) (h Host) {
	if n.Kind != yaml.MappingNode {
		return Host{Kind: f.scalar(n, path)}
	}
	for _, p := range f.pairs(n, path+".") {
		below := path + "." + safeKey(p.key.Value)
		switch p.key.Value {
		case "kind":
			h.Kind = f.scalar(p.value, below)
		case "dnslink":
			if p.value.ShortTag() != "!!bool" || p.value.Decode(&h.DNSLink) != nil {
				f.fault(p.value, below, "must be true or false")
			}
		case "paths":
			if p.value.Kind != yaml.SequenceNode {
				f.fault(p.value, below, "must be a list, for example [/ipfs, /ipns]")
				continue
			}
			for _, e := range p.value.Content {
				h.Paths = append(h.Paths, f.scalar(e, below))
			}
		default:
			f.fault(p.key, below, "unknown setting%s", didYouMean(path+".",
				human.Closest(p.key.Value, []string{"kind", "dnslink", "paths"})))
		}
	}
	return h
}

// checkHosts reports invalid names and kinds, and combinations that would have no effect.
func checkHosts(fs *faults, setting string, hosts map[string]Host) {
	for _, name := range sortedKeys(hosts) {
		h := hosts[name]
		path := setting + "." + safeHost(name)
		if problem := hostNameProblem(name); problem != "" {
			fs.add(path, "%s", problem)
			continue
		}
		if !slices.Contains(hostKinds(), h.Kind) {
			fs.add(path, "must be %s", choices(hostKinds()))
			continue
		}
		others := name == gatewayconf.OtherHosts
		if _, err := netip.ParseAddr(name); h.Kind == gatewayconf.Subdomain && (err == nil || others) {
			fs.add(path, "cannot be subdomain: only a name has hosts below it")
		}
		hasChoice := h.Kind == gatewayconf.Deserialised || h.Kind == gatewayconf.Subdomain
		if h.DNSLink != nil && !hasChoice && *h.DNSLink != (h.Kind == gatewayconf.Website) {
			fs.add(path+".dnslink", "cannot be %t for %s", *h.DNSLink, h.Kind)
		}
		if len(h.Paths) > 0 && others {
			fs.add(path+".paths", "cannot be set for all other hosts")
		} else if len(h.Paths) > 0 && !h.ServesPaths() {
			fs.add(path+".paths", "cannot be set for %s", h.Kind)
		}
		for _, p := range h.Paths {
			if !slices.Contains(gatewayconf.Paths(), p) {
				fs.add(path+".paths", "must each be %s", choices(gatewayconf.Paths()))
				break
			}
		}
	}
}

// hostNameProblem returns the reason why a host name is invalid. The gateway compares names in
// lower case and without ports.
func hostNameProblem(name string) string {
	if name == gatewayconf.OtherHosts {
		return ""
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return ""
	}
	plain := strings.TrimPrefix(name, "*.")
	switch {
	case strings.Contains(plain, "*"):
		return "may have a * only as its first label, as in *.example.org"
	case strings.Contains(plain, ":"):
		return "must not have a port: a host is the same on all of them"
	case plain != strings.ToLower(plain):
		return "must be in lower case"
	case !isHostName(plain) || slices.Contains(strings.Split(plain, "."), ""):
		return "must be a host name, for example ipfs.example.org or *.example.org"
	}
	return ""
}

var hostPattern = regexp.MustCompile(`^[A-Za-z0-9*._:-]{1,80}$`)

// safeHost returns a host name for messages.
func safeHost(name string) string {
	if hostPattern.MatchString(name) {
		return name
	}
	return safeKey(name)
}
