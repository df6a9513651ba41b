package meter

import "github.com/underlay/underlay/api"

// WatchMirrors adds the state of each mirror, while it is known. It may be called once.
func (m *Meter) WatchMirrors(list func() ([]api.Mirror, error)) {
	m.ofAccounts.MustRegister(m.fromDisk(func(to sink) {
		all, _ := list() // without a readable state, the series are absent
		for _, mirror := range all {
			to.mirror(mirror)
		}
	}))
}

func (to sink) mirror(m api.Mirror) {
	label := []string{"mirror", m.Name}
	to.gauge("underlay_mirror_held_bytes", float64(m.Held.Bytes),
		"Size of the pieces of its source that a mirror holds.", label...)
	to.gauge("underlay_mirror_missing_bytes", float64(m.Missing.Bytes),
		"Estimated size of the other pieces of its source.", label...)
	to.gauge("underlay_mirror_dropped_bytes", float64(m.Dropped.Bytes),
		"Size of the pieces that a mirror keeps after its source has dropped them.", label...)
	to.gauge("underlay_mirror_limit_bytes", float64(m.Max),
		"Limit of a mirror for its held and dropped pieces together.", label...)
	to.gauge("underlay_mirror_refresh_timestamp_seconds", float64(max(m.Refreshed.Unix(), 0)),
		"End of a mirror's last successful refresh, in seconds since 1970; 0 without one.", label...)
	to.flag("underlay_mirror_failing", m.Problem != "",
		"1 if the last refresh of a mirror had a problem, else 0.", label...)
}
