package main

import (
	"context"
	"path/filepath"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/traffic"
)

// trafficFile keeps the level of the allowance in the data directory.
const trafficFile = "traffic.json"

// largestUsers is the number of clients and of roots in a report.
const largestUsers = 10

// openTraffic opens the meter that all senders to outsiders share.
func (d *daemon) openTraffic(ctx context.Context) {
	d.traffic = traffic.Open(ctx, traffic.Options{Limits: d.conf.Traffic.Limits(),
		File: filepath.Join(d.conf.DataDir, trafficFile), Logger: d.log(logging.Peer)})
}

// trafficVitals returns this peer's limits on traffic, or nil if it has none.
func (d *daemon) trafficVitals() *api.TrafficVitals {
	l := d.traffic.Level()
	if l.Limits == (traffic.Limits{}) {
		return nil
	}
	v := &api.TrafficVitals{Rate: l.Rate, Sent: l.Sent}
	if l.Monthly > 0 {
		v.Allowance = &api.Allowance{Monthly: l.Monthly, Capacity: l.Capacity, Left: l.Left,
			State: allowanceState(l)}
	}
	return v
}

func allowanceState(l traffic.Level) string {
	switch {
	case l.RefusesAll:
		return api.AllowanceSpent
	case l.RefusesWithoutKey:
		return api.AllowanceKeysOnly
	case l.Left < 2*l.Reserved: // as in the rule for Prometheus
		return api.AllowanceLow
	}
	return api.AllowanceOK
}

// trafficReport returns this peer's part of "underlay traffic".
func (d *daemon) trafficReport(context.Context, struct{}) (api.PeerTraffic, error) {
	rows := func(users []traffic.User) (all []api.TrafficUser) {
		for _, u := range users {
			all = append(all, api.TrafficUser(u))
		}
		return all
	}
	u := d.traffic.Usage(largestUsers)
	return api.PeerTraffic{Limits: d.trafficVitals(), Since: u.Since, Keys: rows(u.Keys),
		Clients: rows(u.Clients), Roots: rows(u.Roots)}, nil
}
