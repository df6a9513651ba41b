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

// carry queues some bytes, and returns the time until they have left.
func (l *line) carry(bytes int) time.Duration {
	queued := max(0, time.Until(l.free)) + time.Duration(bytes)*time.Second/time.Duration(l.rate)
	l.free = time.Now().Add(queued)
	return queued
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
				p := newPacer()
				defer p.wait()
				var longest time.Duration
				for range 60 * l.rate / largeFrame {
					longest = max(longest, l.carry(largeFrame))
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

// Something else holds the sender back for a while. Quick confirmations then say nothing about the
// capacity of the line.
func TestPacerAfterOtherLimits(t *testing.T) {
	for name, wait := range map[string]func(l *line, piece int) time.Duration{
		"many clients share the rate": func(_ *line, piece int) time.Duration {
			if piece%4 == 0 {
				return time.Second / 2
			}
			return 0
		},
		"the client's window is small": func(l *line, _ int) time.Duration {
			return time.Until(l.free) - time.Second/4
		},
		"blocks are read slowly": func(*line, int) time.Duration { return time.Second / 10 },
	} {
		run := func(t *testing.T) {
			l := &line{rate: 1_000_000, roundTrip: 30 * time.Millisecond, free: time.Now()}
			p := newPacer()
			defer p.wait()
			var longest time.Duration
			for piece := range 2000 {
				if piece < 1000 {
					<-time.After(wait(l, piece))
				}
				longest = max(longest, l.carry(largeFrame))
				p.wrote(t.Context(), refusedStream{line: l}, largeFrame)
			}
			if longest > 1500*time.Millisecond {
				t.Errorf("the line's queue is up to %s", longest)
			}
		}
		t.Run(name, func(t *testing.T) { synctest.Test(t, run) })
	}
}
