package exchange

import (
	"context"
	"sync"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// A block is requested from all sources once it has taken lateFactor times the latency of its
	// first source, but at least headStart, or once that source has been silent for maxSilence.
	headStart  = time.Second
	lateFactor = 3
	maxSilence = 5 * time.Second
	// maxProbeGap bounds the number of blocks between two probes of an unused source. The gap
	// doubles with each lost race, because a probe may download a block twice.
	maxProbeGap = 64
	// smoothing is the inverse of the weight of a new sample.
	smoothing = 4
)

// ranking chooses among a session's outside sources by their measured speed. Any goroutine may use
// it.
type ranking struct {
	mu      sync.Mutex
	sources map[*gateway]*sourceStats // the key nil is the wider network
	blocks  int                       // the number of plans so far
	sampled syncs.Broadcast
}

// sourceStats is a session's experience with one source.
type sourceStats struct {
	reliable bool          // it has sent a block, and has not failed since
	latency  time.Duration // of recent blocks
	load     float64       // the number of running requests with which latency was measured
	sentAt   time.Time     // when it sent its last block
	running  int
	askedAt  int // the value of ranking.blocks at its last request
	probeGap int
}

// expected estimates the latency of one more request. It assumes that the source bears twice its
// measured load, so that the share of a fast source doubles with each round trip.
func (s *sourceStats) expected() float64 {
	return float64(s.latency) * max(1, float64(s.running+1)/(2*s.load))
}

// attempt is the request for one block to one source.
type attempt struct {
	gateway *gateway // nil: the wider network
	stats   *sourceStats
	began   time.Time // zero: it is held back
	load    int
	likely  bool // the source was reliable when the attempt began
}

// awaitSample waits for up to headStart while a window of blocks is requested from all sources and
// none of those is reliable. Otherwise a wide fetch would begin with hundreds of duplicates.
func (r *ranking) awaitSample(ctx context.Context) {
	r.mu.Lock()
	undecided, sampled := len(r.sources) > 1, r.sampled.Next()
	for _, s := range r.sources {
		undecided = undecided && !s.reliable && s.running >= window
	}
	r.mu.Unlock()
	if undecided {
		syncs.Await(ctx, sampled, headStart)
	}
}

// plan returns an attempt for each source. It begins the best one, and probes of unused sources.
// If no source is reliable, best is nil and all have begun. The caller must call finish.
func (r *ranking) plan(gateways []*gateway) (all []*attempt, best *attempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sources == nil {
		r.sources = make(map[*gateway]*sourceStats)
	}
	r.blocks++
	for _, g := range append([]*gateway{nil}, gateways...) {
		if r.sources[g] == nil {
			r.sources[g] = &sourceStats{probeGap: 1}
		}
		a := &attempt{gateway: g, stats: r.sources[g]}
		if a.stats.reliable && (best == nil || a.stats.expected() < best.stats.expected()) {
			best = a
		}
		all = append(all, a)
	}
	// A probe competes with a request that has the usual queue before it. The first request of a
	// batch is fast even at a source with little bandwidth.
	queued := best != nil && float64(best.stats.running+1) >= best.stats.load*3/4
	for _, a := range all {
		probe := queued && a.stats.running == 0 && r.blocks-a.stats.askedAt >= a.stats.probeGap
		if best == nil || a == best || probe {
			r.begin(a)
		}
	}
	return all, best
}

// begin counts an attempt as running. The caller holds mu.
func (r *ranking) begin(a *attempt) {
	a.stats.running++
	a.stats.askedAt = r.blocks
	a.began, a.load, a.likely = time.Now(), a.stats.running, a.stats.reliable
}

// timeLeft returns how much longer the other sources wait for an attempt.
func (r *ranking) timeLeft(a *attempt) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	waited := time.Since(a.began)
	silence := min(waited, time.Since(a.stats.sentAt))
	return min(max(headStart, lateFactor*a.stats.latency)-waited, maxSilence-silence)
}

// failOver notes that the best attempt has failed or is late. It begins and returns the attempts
// that were held back.
func (r *ranking) failOver(all []*attempt, best *attempt) (begun []*attempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	best.stats.reliable = false
	for _, a := range all {
		if a.began.IsZero() {
			r.begin(a)
			begun = append(begun, a)
		}
	}
	return begun
}

// finish ends the attempts of a plan with the last result of their race.
func (r *ranking) finish(all []*attempt, result raceResult) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range all {
		if a.began.IsZero() {
			continue
		}
		s, took := a.stats, time.Since(a.began)
		s.running--
		switch {
		case result.block == nil:
		case result.from == a.gateway:
			s.addSample(took, a.load)
			r.sampled.Wake()
		default: // the source would have needed longer, by an unknown time
			s.latency = max(s.latency, took+took/smoothing)
			s.probeGap = min(2*s.probeGap, maxProbeGap)
		}
	}
}

// addSample notes a block that the source has sent.
func (s *sourceStats) addSample(took time.Duration, load int) {
	if !s.reliable || load == 1 && s.running == 0 { // earlier samples are out of date
		s.latency, s.load = took, float64(load)
	}
	s.latency += (took - s.latency) / smoothing
	s.load += (float64(load) - s.load) / smoothing
	s.reliable, s.sentAt = true, time.Now()
}
