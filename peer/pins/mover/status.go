package mover

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/placement"
)

// progress describes the work since the mover was last idle.
type progress struct {
	last         planSummary // the latest plan, less the moves that have ended since
	counted      bool        // a planning pass has finished
	poorlySpread int         // pins whose holders shared a zone when the mover last became idle
	began        time.Time
	moves        int
	copied       uint64
	failed       int
	failure      error // the error of the latest failed move
}

type totals struct{ moves, failures, bytes atomic.Uint64 }

// Totals counts the moves since this peer started.
type Totals struct{ Moves, Failures, Bytes uint64 }

// Totals returns the counts for the metrics.
func (m *Mover) Totals() Totals {
	return Totals{m.totals.moves.Load(), m.totals.failures.Load(), m.totals.bytes.Load()}
}

// Status returns the progress at the latest step, or nil if the pins have not been counted since
// this peer became the leader. It never waits.
func (m *Mover) Status() *api.Transfers { return m.status.Load() }

func (m *Mover) noteSummary(found planSummary) {
	p := &m.progress
	if found.unplaced > p.last.unplaced {
		m.logger.Warn("too few peers have room to replace the lost holders of pins", "pins",
			found.unplaced)
	}
	p.last = found
	p.counted = true
	if found.pins > 0 && p.began.IsZero() {
		p.began = m.env.Now()
	}
}

// noteEnd counts a move that has succeeded or failed.
func (m *Mover) noteEnd(mv *move, err error) {
	m.notifyListeners(mv, err)
	m.changedAt = m.env.Now().Add(reportLag)
	p := &m.progress
	p.last.pins = max(0, p.last.pins-1)
	p.last.bytes -= min(p.last.bytes, mv.bytesToCopy())
	if err != nil {
		p.failed++
		p.failure = err
		m.totals.failures.Add(1)
		return
	}
	if m.round != nil {
		m.round.done++
	}
	p.moves++
	p.copied += mv.bytesToCopy()
	m.totals.moves.Add(1)
	m.totals.bytes.Add(mv.bytesToCopy())
	for _, id := range mv.step.Drop {
		if d := p.last.drains[id]; d != nil {
			d.Pins = max(0, d.Pins-1)
			d.Bytes -= min(d.Bytes, mv.Bytes)
		}
	}
}

// noteIdle logs the finished moves, and ends the calls of Rebalance.
func (m *Mover) noteIdle() {
	p := m.progress
	if p.moves > 0 {
		m.logger.Info("changed the holders of pins", "pins", p.moves, "copied", human.Size(p.copied),
			"took", m.env.Now().Sub(p.began).Round(time.Millisecond))
	}
	if p.failed > 0 {
		m.logger.Info("could not change the holders of some pins; trying again later", "pins", p.failed,
			"error", p.failure)
	}
	p.last.pins, p.last.bytes = 0, 0
	m.progress = progress{last: p.last, counted: true, poorlySpread: p.last.poorlySpread}
	for l := range m.listeners {
		l.done = true
	}
}

// publish stores the result of Status.
func (m *Mover) publish(s ClusterState) {
	p := m.progress
	if !p.counted {
		return
	}
	t := &api.Transfers{Pins: p.last.pins + p.last.waiting, Bytes: p.last.bytes, Copied: p.copied,
		Unplaced: p.last.unplaced, Crowded: min(p.poorlySpread, p.last.poorlySpread)}
	if t.Pins > 0 {
		t.Reason = reasonOf(p.last.reason)
	}
	if took := m.env.Now().Sub(p.began).Seconds(); p.copied > 0 && took > 0 {
		t.Rate = uint64(float64(p.copied) / took)
		t.SecondsLeft = int64(float64(t.Bytes)/float64(p.copied)*took + 0.999)
	}
	for _, member := range s.Members {
		if member.Draining {
			uncounted := &api.Drain{Peer: member.ID.String()}
			drain := *cmp.Or(p.last.drains[member.ID], uncounted)
			if member.Size > 0 { // pins may share blocks
				drain.Bytes = min(drain.Bytes, member.Used)
			}
			t.Drains = append(t.Drains, drain)
		} else {
			delete(p.last.drains, member.ID) // the member may get pins before another drain
		}
	}
	m.status.Store(t)
}

func reasonOf(reason placement.Reason) string {
	switch reason {
	case placement.Drain:
		return api.ForDrain
	case placement.Zones:
		return api.ForZones
	case placement.Balance:
		return api.ForBalance
	}
	return api.ForCopies
}
