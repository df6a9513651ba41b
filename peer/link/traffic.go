package link

import (
	"cmp"
	"io"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// MoveClusterTraffic adjusts a host's traffic statistics in place. It moves the bytes of the
// methods that replace IPFS Cluster's RPC calls (see ForClusterRPC) from the entry of callProtocol
// to the entry of the given protocol. The latter entry is created even if there was no traffic.
func (c *Calls) MoveClusterTraffic(all map[protocol.ID]metrics.Stats, to protocol.ID) {
	share := c.clusterRPC.GetBandwidthTotals()
	sum := all[to]
	all[to] = metrics.Stats{TotalIn: sum.TotalIn + share.TotalIn,
		TotalOut: sum.TotalOut + share.TotalOut, RateIn: sum.RateIn + share.RateIn,
		RateOut: sum.RateOut + share.RateOut}
	// The host's statistics were read before the counter that is subtracted here, so a difference
	// could be negative. Clamp it at 0.
	if rest, ok := all[callProtocol]; ok {
		all[callProtocol] = metrics.Stats{TotalIn: max(0, rest.TotalIn-share.TotalIn),
			TotalOut: max(0, rest.TotalOut-share.TotalOut), RateIn: max(0, rest.RateIn-share.RateIn),
			RateOut: max(0, rest.RateOut-share.RateOut)}
	}
}

// ForClusterRPC wraps m for the methods that replace the RPC calls of IPFS Cluster. The wrapper
// counts the bytes of their URLs and bodies for MoveClusterTraffic, on both the calling and the
// serving member.
func (c *Calls) ForClusterRPC(m Members) Members { return countedMembers{m, c.clusterRPC} }

// countedMembers counts the bytes of the calls that it sends and serves.
type countedMembers struct {
	Members
	counter *metrics.BandwidthCounter
}

// Transport implements Members.
func (m countedMembers) Transport() http.RoundTripper { return m }

// RoundTrip implements http.RoundTripper.
func (m countedMembers) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := m.Members.Transport().RoundTrip(req)
	if err != nil {
		return nil, err
	}
	m.counter.LogSentMessage(requestBytes(req))
	resp.Body = countedBody{resp.Body, m.counter}
	return resp, nil
}

// Handle implements Members.
func (m countedMembers) Handle(pattern string, h http.Handler) {
	m.Members.Handle(pattern, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m.counter.LogRecvMessage(requestBytes(r))
		h.ServeHTTP(countedWriter{w, m.counter}, r)
	}))
}

func requestBytes(r *http.Request) int64 {
	return int64(len(r.URL.RequestURI())) + max(r.ContentLength, 0)
}

// countedBody counts the bytes of a reply on the calling member.
type countedBody struct {
	io.ReadCloser
	counter *metrics.BandwidthCounter
}

// Read implements io.Reader.
func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.counter.LogRecvMessage(int64(n))
	return n, err
}

// countedWriter counts the bytes of a reply on the serving member.
type countedWriter struct {
	http.ResponseWriter
	counter *metrics.BandwidthCounter
}

// Write implements io.Writer.
func (w countedWriter) Write(p []byte) (int, error) {
	n, err := w.ResponseWriter.Write(p)
	w.counter.LogSentMessage(int64(n))
	return n, err
}

// Traffic measures a host's bandwidth, and counts its outgoing messages. A message is one write to
// a stream. libp2p reports each of them, whichever code has opened the stream.
type Traffic struct {
	*metrics.BandwidthCounter
	// messages maps each protocol.ID to an *atomic.Uint64 with the number of sent messages.
	messages sync.Map
}

// NewTraffic returns a Traffic for [HostOptions].
func NewTraffic() *Traffic { return &Traffic{BandwidthCounter: metrics.NewBandwidthCounter()} }

// LogSentMessageStream implements metrics.Reporter.
func (t *Traffic) LogSentMessageStream(size int64, id protocol.ID, to peer.ID) {
	t.BandwidthCounter.LogSentMessageStream(size, id, to)
	count, ok := t.messages.Load(id)
	if !ok {
		count, _ = t.messages.LoadOrStore(id, new(atomic.Uint64))
	}
	count.(*atomic.Uint64).Add(1)
}

// Messages returns the number of sent messages by protocol. Those that select the protocol of a new
// stream are listed as "negotiation".
func (t *Traffic) Messages() map[string]uint64 {
	all := make(map[string]uint64)
	for id, count := range t.messages.Range {
		all[cmp.Or(string(id.(protocol.ID)), "negotiation")] = count.(*atomic.Uint64).Load()
	}
	return all
}
