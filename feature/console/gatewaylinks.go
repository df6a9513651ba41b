package console

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/gatewayconf"
)

// Gateway says which gateway the console's links to content point to.
type Gateway struct {
	URL  string // the URL of the cluster's public gateway; if empty, links use this peer's gateway
	Port string // the port of this peer's gateway; links combine it with the console's host name
	// WithoutKey returns the current value of gateway.without_key.
	WithoutKey func() string
}

// Gateway returns the URL of the gateway.
func (c *call) Gateway() string {
	host := (&url.URL{Host: c.r.Host}).Hostname()
	return cmp.Or(c.gateway.URL, "http://"+net.JoinHostPort(host, c.gateway.Port))
}

// needsKey reports whether the gateway's links work only with a key, or for listed addresses.
func (c *call) needsKey() bool { return c.gateway.WithoutKey() == gatewayconf.Nothing }

// links returns the URLs that open and download a pin. The browser saves the download under the
// given name.
func (c *call) links(cid, name string, folder bool) (open, download string) {
	open, download = c.gatewayLinks(cid, name, folder)
	if c.needsKey() {
		download = ownDownload(cid, name, folder)
	}
	return open, download
}

// linksOfEntry is links for an entry of a file tree, which need not be a pin. A gateway for pins
// serves it by its path below its pin. Without a pin, no link opens it.
func (c *call) linksOfEntry(at treeEntry, name string, folder bool) (open, download string) {
	if c.gateway.WithoutKey() != gatewayconf.Pins {
		return c.links(at.Hash, name, folder)
	}
	pinned, ok := at.tree.treeBackend.(versionBackend)
	if !ok {
		return "", ownDownload(at.Hash, name, folder)
	}
	return c.gatewayLinks(strings.TrimSuffix(pinned.version.Cid+pinned.subpath()+at.path, "/"), name,
		folder)
}

// gatewayLinks returns the gateway's URLs for a CID, which a path may follow.
func (c *call) gatewayLinks(content, name string, folder bool) (open, download string) {
	at := c.Gateway() + (&url.URL{Path: "/ipfs/" + content}).EscapedPath()
	if folder {
		return at + "/", withQuery(at+"/", url.Values{"download": {"zip"}, "filename": {name + ".zip"}})
	}
	if name != "" {
		at = withQuery(at, url.Values{"filename": {name}})
	}
	return at, withQuery(at, url.Values{"download": {"true"}})
}

// addressOf returns the link to a name for the user's browser.
func (c *call) addressOf(n api.Name) string {
	return cmp.Or(c.ifLocal(n.LocalURL), n.Address(c.Gateway()))
}

// AddressOfVersion returns the link to one version of a name for the user's browser.
func (c *call) AddressOfVersion(v api.Version) string {
	return cmp.Or(c.ifLocal(v.LocalURL), v.Address(c.Gateway()))
}

// ifLocal returns its argument, a localhost URL, if the browser has reached the console through
// localhost or a loopback address. Otherwise it returns "".
func (c *call) ifLocal(local string) string {
	host := (&url.URL{Host: c.r.Host}).Hostname()
	if addr, _ := netip.ParseAddr(host); host != "localhost" && !addr.IsLoopback() {
		return ""
	}
	return local
}
