package bitswapserver

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// line is a connection with an unlimited queue.
type line struct {
	network.Conn
	rate      int // bytes a second
	roundTrip time.Duration
	free      time.Time // when the queue will be empty
}

func (l *line) NewStream(context.Context) (network.Stream, error) {
	return refusedStream{line: l, replied: l.free.Add(l.roundTrip)}, nil
}

// refusedStream is reset when the bytes before it have arrived.
type refusedStream struct {
	network.Stream
	line    *line
	replied time.Time
}

func (s refusedStream) Conn() network.Conn          { return s.line }
func (refusedStream) Protocol() protocol.ID         { return "/test" }
func (refusedStream) SetProtocol(protocol.ID) error { return nil }
func (refusedStream) SetDeadline(time.Time) error   { return nil }
func (refusedStream) Write(p []byte) (int, error)   { return len(p), nil }
func (refusedStream) Close() error                  { return nil }

func (s refusedStream) Read([]byte) (int, error) {
	<-time.After(time.Until(s.replied))
	return 0, network.ErrReset
}

func TestPacerFillsTheLineButNotItsQueue(t *testing.T) {
	roundTrips := []time.Duration{time.Millisecond, 50 * time.Millisecond, time.Second / 3}
	for _, megabits := range []int{1, 5, 20, 300} {
		for _, roundTrip := range roundTrips {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				l := &line{rate: megabits * 125_000, roundTrip: roundTrip, free: began}
				p := pacer{interval: firstInterval}
				defer p.wait()
				var longest time.Duration
				for range 60 * l.rate / largeFrame {
					queued := max(0, time.Until(l.free)) + largeFrame*time.Second/time.Duration(l.rate)
					l.free, longest = time.Now().Add(queued), max(longest, queued)
					p.wrote(t.Context(), refusedStream{line: l}, largeFrame)
				}
				if took := l.free.Sub(began); took > 66*time.Second || longest > 2200*time.Millisecond {
					t.Errorf("%d Mbit/s at %s: a minute's bytes take %s, and the queue is up to %s",
						megabits, roundTrip, took, longest)
				}
			})
		}
	}
}

// The line stays short of its capacity while many clients share the rate. Then they leave.
func TestPacerAfterWaitsForTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &line{rate: 1_000_000, roundTrip: 30 * time.Millisecond, free: time.Now()}
		p := pacer{interval: firstInterval}
		defer p.wait()
		var longest time.Duration
		for piece := range 2000 {
			if piece < 1000 && piece%4 == 0 {
				<-time.After(time.Second / 2)
				p.paused += time.Second / 2
			}
			queued := max(0, time.Until(l.free)) + largeFrame*time.Second/time.Duration(l.rate)
			l.free, longest = time.Now().Add(queued), max(longest, queued)
			p.wrote(t.Context(), refusedStream{line: l}, largeFrame)
		}
		if longest > 2200*time.Millisecond {
			t.Errorf("the line's queue is up to %s", longest)
		}
	})
}
