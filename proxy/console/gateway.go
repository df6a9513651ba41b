package console

import (
	"cmp"
	"net"
	"net/url"
)

// Gateway is the target of links to content.
type Gateway struct {
	URL  string // of the cluster's public gateway; empty: use this peer's own
	Port string // of this peer's own gateway, on the host name of the console
}

// links returns the links that open and download a CID. The browser saves it under name.
func (c *call) links(cid, name string, folder bool) (open, download string) {
	at := c.Gateway() + "/ipfs/" + url.PathEscape(cid)
	if folder {
		return at + "/", withQuery(at+"/", url.Values{"download": {"zip"}, "filename": {name + ".zip"}})
	}
	if name != "" {
		at = withQuery(at, url.Values{"filename": {name}})
	}
	return at, withQuery(at, url.Values{"download": {"true"}})
}

// Gateway returns the URL of the gateway.
func (c *call) Gateway() string {
	host := (&url.URL{Host: c.r.Host}).Hostname()
	return cmp.Or(c.o.Gateway.URL, "http://"+net.JoinHostPort(host, c.o.Gateway.Port))
}
