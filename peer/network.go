package peer

import (
	"context"
	"net"
	"net/http"

	"github.com/libp2p/go-libp2p/core/metrics"

	"github.com/underlay/underlay/peer/link"
)

func (p *Peer) openHost(context.Context) (err error) {
	p.bandwidth = metrics.NewBandwidthCounter()
	p.host, err = link.OpenHost(link.HostOptions{
		Listen: p.opts.Listen, Announce: p.opts.Announce, Key: p.identity.PrivateKey,
		Secrets: p.secrets.Network, Bandwidth: p.bandwidth,
	})
	if err != nil {
		return err
	}
	p.onClose("cluster host", p.host.Close)
	return nil
}

func (p *Peer) openCalls(context.Context) error {
	p.calls = link.NewCalls(p.host, p.consensus.Peers)
	p.onClose("requests of members", p.calls.Close)
	return nil
}

// Calls returns the listener and the handler for HTTP requests of the members, this peer included.
// Their server must end before Close.
func (p *Peer) Calls() (net.Listener, http.Handler) { return p.calls, link.FromMembers(&p.routes) }

// Handle adds a route for the requests of members.
func (p *Peer) Handle(pattern string, h http.Handler) { p.routes.Handle(pattern, h) }

// Transport sends HTTP requests to the member whose ID is the host of the URL; see link.Calls.
func (p *Peer) Transport() http.RoundTripper { return p.calls.Transport() }
