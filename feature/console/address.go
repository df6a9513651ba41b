package console

import (
	"cmp"
	"net/netip"
	"net/url"

	"github.com/underlay/underlay/api"
)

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
