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
//
// A quick confirmation alone does not show a fast line. The sender may have been held back by the
// client's window, the rate or the disk, so the time for writing the bytes counts too.
type pacer struct {
	interval int       // bytes between markers
	unmarked int       // bytes written since the last marker
	resumed  time.Time // when the sender could begin with the unmarked bytes
	last     *marker
}

func newPacer() pacer { return pacer{interval: firstInterval, resumed: time.Now()} }

type marker struct {
	own   span               // since the marker before
	ahead span               // unconfirmed when the marker was sent
	delay chan time.Duration // gets the time until the confirmation
}

// span is some written bytes.
type span struct {
	bytes int
	took  time.Duration // without the waits for confirmations
}

// wrote notes bytes that were written to stream. At the end of an interval it sends a marker, and
// waits for the confirmation of the previous one.
func (p *pacer) wrote(ctx context.Context, stream network.Stream, bytes int) {
	p.unmarked += bytes
	if p.unmarked < p.interval {
		return
	}
	previous, written := p.last, span{p.unmarked, time.Since(p.resumed)}
	next := &marker{own: written, ahead: written, delay: make(chan time.Duration, 1)}
	p.last, p.unmarked = next, 0
	next.send(ctx, stream)
	if previous != nil {
		next.ahead.bytes += previous.own.bytes
		next.ahead.took += previous.own.took
		delay := max(<-previous.delay, previous.ahead.took, time.Millisecond)
		window := int64(previous.ahead.bytes) * int64(targetDelay) / int64(delay)
		p.interval = max(minInterval, int(min(window/2, 2*int64(p.interval), maxInterval)))
	}
	p.resumed = time.Now()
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
