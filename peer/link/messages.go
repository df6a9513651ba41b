package link

import (
	"cmp"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
)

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
