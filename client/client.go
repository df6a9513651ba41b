// Package client is the Go client of a peer's REST API. It streams lists item by item, so they may
// have any length. This package and api are the only public Go packages of the module. Start
// reading at [Client].
package client

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/weburl"
)

// Options configure a client.
type Options struct {
	// URL of the API, for example http://127.0.0.1:9095.
	URL string
	// Token is sent as a bearer token. Without it, User and Password are sent as basic authentication.
	Token, User, Password string
	// TLS is for https URLs.
	TLS TLS
	// ConnectTimeout bounds the wait for a connection; 0 means ten seconds.
	ConnectTimeout time.Duration
}

// Client sends requests to one peer or load balancer. It is safe for concurrent use.
type Client struct {
	base string // URL of the API
	o    Options
	http *http.Client
}

var errURL = errors.New("the URL of an API must have the form http://host:port")

// New returns a client. It does not connect yet.
func New(o Options) (*Client, error) {
	base, err := url.Parse(strings.TrimSuffix(o.URL, "/"))
	if err != nil || (base.Scheme != "http" && base.Scheme != "https") || base.Host == "" ||
		base.RawQuery != "" || base.User != nil {
		return nil, fmt.Errorf("%q: %w", weburl.URL(o.URL), errURL)
	}
	if o.ConnectTimeout == 0 {
		o.ConnectTimeout = 10 * time.Second
	}
	secured, err := o.TLS.config()
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		TLSClientConfig:     secured,
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: o.ConnectTimeout}).DialContext,
		TLSHandshakeTimeout: o.ConnectTimeout,
		ForceAttemptHTTP2:   true,
		MaxIdleConnsPerHost: 8,
		IdleConnTimeout:     time.Minute,
	}
	return &Client{base: base.String(), o: o, http: &http.Client{Transport: transport}}, nil
}

// URL returns the URL of the API.
func (c *Client) URL() string { return c.base }

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// These REST API types are aliased here, so that most programs need to import only one package.
type (
	Alert        = api.Alert
	BulkResult   = api.BulkResult
	Consensus    = api.Consensus
	Event        = api.Event
	Grant        = api.Grant
	GrantRequest = api.GrantRequest
	PeerOverview = api.PeerOverview
	Quota        = api.Quota
)

// TypeStart is the type of the first event of a stream, which carries the stream's position.
const TypeStart = api.EventStart
