package mover

import "time"

// Exhausted reports whether a round since a time has found no way to give a pin a missing copy. If
// no round has begun since, it makes one due. It waits for a running step.
func (m *Mover) Exhausted(since time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.schedule.began.Before(since) {
		m.round = nil
		m.schedule.restart(m.world.Now())
		return false
	}
	last := m.progress.last
	return !last.why.Needed() && last.waiting == 0
}
