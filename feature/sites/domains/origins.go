package domains

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/shared/keys"
)

// This file gives names their own origin below a gateway host: LABEL.ipns.HOST.

const localhost = "localhost"

// subdomainHosts returns the gateway hosts that serve each name on a subdomain.
func (d *Domains) subdomainHosts() []string {
	if d.o.Subdomains == nil {
		return nil
	}
	return d.o.Subdomains()
}

// SubdomainURL returns the URL of a label below a gateway host, if a host serves subdomains. It
// prefers the host in the gateway's URL. It uses localhost only if that URL is local too.
func (d *Domains) SubdomainURL(label string) (public, local string) {
	hosts := d.subdomainHosts()
	own := d.gateway.Hostname()
	other := slices.IndexFunc(hosts, func(host string) bool { return host != localhost })
	switch {
	case d.o.Gateway == "":
		return "", ""
	case own != localhost && slices.Contains(hosts, own):
		return d.URL(label + ".ipns." + own), ""
	case other >= 0:
		return d.URL(label + ".ipns." + hosts[other]), ""
	case isLocal(own) && d.gateway.Scheme == "http" && slices.Contains(hosts, localhost):
		return "", origin("http", label+".ipns."+localhost, d.gateway.Port()) + "/"
	}
	return "", ""
}

// isLocal reports whether a host is one that names below localhost lead to.
func isLocal(host string) bool { return host == localhost || host == "127.0.0.1" || host == "::1" }

// labelOf returns the label in a host such as LABEL.ipns.HOST, or "" if it is not such a host.
func (d *Domains) labelOf(host string) string {
	label, gateway, _ := strings.Cut(host, ".ipns.")
	if strings.Contains(label, ".") || gateway == localhost ||
		!slices.Contains(d.subdomainHosts(), gateway) {
		return ""
	}
	return label
}

// localOrigin returns the URL below localhost for a browser that opens 127.0.0.1/ipns/LABEL/, if
// the website needs its own origin. It returns "" for all other requests. Other clients stay,
// because many cannot resolve names below localhost.
func (d *Domains) localOrigin(r *http.Request) string {
	rest, isName := strings.CutPrefix(r.URL.EscapedPath(), "/ipns/")
	if !isName || r.TLS != nil || !strings.HasPrefix(r.Header.Get("Accept"), "text/html") {
		return ""
	}
	at := url.URL{Host: r.Host}
	own := d.gateway.Hostname()
	// With a public URL, a local Host header comes from a proxy, and the browser is elsewhere.
	unnamed := isLocal(own) || own == "0.0.0.0" || own == "::"
	if !unnamed || !isLocal(at.Hostname()) || !slices.Contains(d.subdomainHosts(), localhost) {
		return ""
	}
	label, below, _ := strings.Cut(rest, "/")
	n, ok, err := d.o.NameAt(r.Context(), label)
	if err != nil || !ok || !needsOrigin(n, label) { // the gateway reports the error
		return ""
	}
	to := origin("http", label+".ipns."+localhost, at.Port()) + "/" + below
	if r.URL.RawQuery != "" {
		to += "?" + r.URL.RawQuery
	}
	return to
}

// needsOrigin reports whether the content at a label may break below a path. The warnings of a
// preview are not stored, so any folder may.
func needsOrigin(n keys.Site, label string) bool {
	for _, v := range n.Versions {
		if v.Label == label {
			return v.File == ""
		}
	}
	if label != n.Label && !slices.Contains(n.Former, label) {
		return false
	}
	has := func(kind string) bool {
		return slices.ContainsFunc(n.Warnings, func(w keys.SiteWarning) bool { return w.Kind == kind })
	}
	return has(api.WarnAbsolutePaths) || n.SPA && !has(api.WarnGatewayPaths)
}
