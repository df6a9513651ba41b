package bitswapserver

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/multiformats/go-multistream"
)

const (
	// targetDelay is how long unconfirmed bytes should occupy the line. Helia hangs up if a ping,
	// which takes two round trips, needs more than five seconds.
	targetDelay = time.Second
	// The bytes between two markers. Two such intervals may be unconfirmed.
	minInterval   = largeFrame
	firstInterval = 2 * largeFrame
	maxInterval   = 16 << 20
)

// pacer keeps a sender's unconfirmed bytes near the capacity of the line for targetDelay. All
// streams of a TCP connection share one queue, so further bytes would only delay the others.
//
// Bitswap has no confirmations. The pacer therefore sends markers: empty Bitswap streams, which the
// client accepts or refuses only after it has received the earlier bytes.
type pacer struct {
	interval int // bytes between markers
	unmarked int // bytes written since the last marker
	// paused is the wait for the rate since the last marker. The line was idle meanwhile, so a quick
	// confirmation does not show that it can carry more.
	paused time.Duration
	last   *marker
}

type marker struct {
	bytes int                // written since the marker before
	ahead int                // bytes that were unconfirmed when the marker was sent
	delay chan time.Duration // gets the time until the confirmation
}

// wrote notes bytes that were written to stream. At the end of an interval it sends a marker, and
// waits for the confirmation of the previous one.
func (p *pacer) wrote(ctx context.Context, stream network.Stream, bytes int) {
	p.unmarked += bytes
	if p.unmarked < p.interval {
		return
	}
	previous, paused := p.last, p.paused
	next := &marker{bytes: p.unmarked, ahead: p.unmarked, delay: make(chan time.Duration, 1)}
	p.last, p.unmarked, p.paused = next, 0, 0
	next.send(ctx, stream)
	if previous == nil {
		return
	}
	next.ahead += previous.bytes
	delay := max(<-previous.delay, paused, time.Millisecond)
	window := int64(previous.ahead) * int64(targetDelay) / int64(delay)
	p.interval = max(minInterval, int(min(window/2, 2*int64(p.interval), maxInterval)))
}

// wait waits for the last marker. Closing the connection ends the wait.
func (p *pacer) wait() {
	if p.last != nil {
		<-p.last.delay
		p.last = nil
	}
}

// send opens the marker's stream on the connection of another one. The caller must receive m.delay.
func (m *marker) send(ctx context.Context, beside network.Stream) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	stream, err := beside.Conn().NewStream(ctx)
	if err != nil {
		m.delay <- targetDelay // keeps the interval
		return
	}
	// Any reply confirms the marker, and a broken connection fails the sender's next write.
	_ = stream.SetProtocol(beside.Protocol())
	_ = stream.SetDeadline(began.Add(stallTimeout))
	proposal := multistream.NewMSSelect(stream, beside.Protocol())
	_ = proposal.Flush()
	go func() {
		_, _ = proposal.Read(nil)
		delay := time.Since(began)
		_ = proposal.Close()
		m.delay <- delay
	}()
}
