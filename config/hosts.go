package config

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/internal/suggest"
)

// Kinds of gateway hosts.
const (
	// Files, pages and all other formats, under paths such as /ipfs/CID.
	HostDeserialised = "deserialised"
	// The same, with each CID and name on its own host below this one.
	HostSubdomain = "subdomain"
	HostTrustless = "trustless" // only what a client can verify: blocks, CARs and IPNS records
	HostWebsite   = "website"   // only the website of the host's own DNSLink
	HostNone      = "none"      // nothing
)

// OtherHosts matches every host that has no other entry.
const OtherHosts = "*"

// Host defines what the gateway serves under one host name.
type Host struct {
	// Kind is one of the constants above.
	Kind string `yaml:"kind"`
	// DNSLink serves the host's own DNSLink as a website, or does not. nil: see [Host.ServesDNSLink].
	DNSLink *bool `yaml:"dnslink,omitempty"`
	// Paths are the path prefixes that are served; none: all.
	Paths []string `yaml:"paths,omitempty,flow"`
}

// ServesDNSLink reports whether the host's own website is served. It is, unless the settings or the
// kind forbid it.
func (h Host) ServesDNSLink() bool {
	if h.DNSLink != nil {
		return *h.DNSLink
	}
	return h.Kind != HostTrustless && h.Kind != HostNone
}

// hostPaths are the valid values of Host.Paths.
func hostPaths() []string { return []string{"/ipfs", "/ipns", "/routing/v1"} }

func hostKinds() []string {
	return []string{HostDeserialised, HostSubdomain, HostTrustless, HostWebsite, HostNone}
}

// host reads the kind or the details of one host.
func (f *fileReader) host(n *yaml.Node, path string) (h Host) {
	if n.Kind != yaml.MappingNode {
		return Host{Kind: f.scalar(n, path)}
	}
	for _, p := range f.pairs(n, path+".") {
		below := path + "." + shownKey(p.key.Value)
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
				suggest.Closest(p.key.Value, []string{"kind", "dnslink", "paths"})))
		}
	}
	return h
}

// checkHosts reports invalid names and kinds, and combinations without effect.
func checkHosts(fs *faults, setting string, hosts map[string]Host) {
	for _, name := range sortedKeys(hosts) {
		h, path := hosts[name], setting+"."+shownHost(name)
		if problem := hostNameProblem(name); problem != "" {
			fs.add(path, "%s", problem)
			continue
		}
		if !slices.Contains(hostKinds(), h.Kind) {
			fs.add(path, "must be %s", choices(hostKinds()))
			continue
		}
		if _, err := netip.ParseAddr(name); h.Kind == HostSubdomain &&
			(err == nil || name == OtherHosts) {
			fs.add(path, "cannot be subdomain: only a name has hosts below it")
		}
		if h.DNSLink != nil && *h.DNSLink != (h.Kind == HostWebsite) &&
			slices.Contains([]string{HostTrustless, HostWebsite, HostNone}, h.Kind) {
			fs.add(path+".dnslink", "cannot be %t for %s", *h.DNSLink, h.Kind)
		}
		if len(h.Paths) > 0 && (h.Kind == HostWebsite || h.Kind == HostNone || name == OtherHosts) {
			fs.add(path+".paths", "cannot be set for %s", map[bool]string{true: "all other hosts",
				false: h.Kind}[name == OtherHosts])
		}
		for _, p := range h.Paths {
			if !slices.Contains(hostPaths(), p) {
				fs.add(path+".paths", "must each be %s", choices(hostPaths()))
				break
			}
		}
	}
}

// hostNameProblem returns the reason why a host name is invalid. The gateway compares names in
// lower case and without ports.
func hostNameProblem(name string) string {
	if name == OtherHosts {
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

var hostShape = regexp.MustCompile(`^[A-Za-z0-9*._:-]{1,80}$`)

// shownHost returns a host name for messages.
func shownHost(name string) string {
	if hostShape.MatchString(name) {
		return name
	}
	return shownKey(name)
}
