package meter

import "github.com/underlay/underlay/api"

// WatchPurges adds the state of the purges, unless health returns nil. It may be called once.
func (m *Meter) WatchPurges(health func() *api.PurgeVitals) {
	m.Registry.MustRegister(collector(func(to sink) {
		v := health()
		if v == nil {
			return
		}
		to.gauge("underlay_cdn_purges_waiting", float64(v.Waiting),
			"Purges that the CDN has not confirmed."+onLeader)
		to.gauge("underlay_cdn_purge_wait_seconds", v.Longest,
			"Time that the oldest of them has waited for this leader."+onLeader)
		to.flag("underlay_cdn_purge_failing", len(v.Failures) > 0,
			"1 if the last call to the CDN has failed, else 0."+onLeader)
	}))
}
