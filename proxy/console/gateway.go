package console

import (
	"net"
	"net/http"
	"net/url"
	"strings"
)

// Gateway builds links to content on a gateway.
type Gateway struct {
	URL  string // of the cluster's public gateway; empty: use this peer's own
	Port string // of this peer's own gateway, on the host name of the console
}

// links returns the links that open and download a CID. The browser saves it under name.
func (g Gateway) links(r *http.Request, cid, name string, folder bool) (open, download string) {
	at := g.root(r) + "/ipfs/" + url.PathEscape(cid)
	if folder {
		return at + "/", withQuery(at+"/", url.Values{"download": {"zip"}, "filename": {name + ".zip"}})
	}
	if name != "" {
		at = withQuery(at, url.Values{"filename": {name}})
	}
	return at, withQuery(at, url.Values{"download": {"true"}})
}

// root returns the URL of the gateway.
func (g Gateway) root(r *http.Request) string {
	at := g.URL
	if at == "" {
		host, _, err := net.SplitHostPort(r.Host)
		if err != nil {
			host = strings.Trim(r.Host, "[]")
		}
		at = "http://" + net.JoinHostPort(host, g.Port)
	}
	return at
}
