package meter

import "github.com/underlay/underlay/api"

// WatchTraffic adds the traffic to outsiders, unless vitals returns nil. It may be called once.
func (m *Meter) WatchTraffic(vitals func() *api.TrafficVitals) {
	m.Registry.MustRegister(collector(func(to sink) {
		v := vitals()
		if v == nil {
			return
		}
		to.counter("underlay_traffic_sent_bytes_total", float64(v.Sent),
			"Traffic to outsiders, counted while traffic.rate or traffic.monthly is set.")
		if v.Rate > 0 {
			to.gauge("underlay_traffic_limit_bytes_per_second", float64(v.Rate),
				"The setting traffic.rate.")
		}
		if a := v.Allowance; a != nil {
			to.gauge("underlay_traffic_allowance_bytes", float64(a.Left),
				"Traffic that this peer may still send. The last fifth of the capacity is for keys.")
			to.gauge("underlay_traffic_allowance_capacity_bytes", float64(a.Capacity),
				"The most that the allowance holds: a tenth of traffic.monthly.")
		}
	}))
}
