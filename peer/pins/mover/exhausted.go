package mover

import "time"

// CannotRepair reports whether a round since a time has found no way to give a pin a missing copy.
// If no round has begun since, it makes one due. It waits for a running step.
func (m *Mover) CannotRepair(since time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.schedule.began.Before(since) {
		m.round = nil
		m.schedule.restart(m.env.Now())
		return false
	}
	last := m.progress.last
	return !last.reason.Needed() && last.waiting == 0
}
