package main

import (
	"context"
	"path/filepath"

	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/traffic"
)

// trafficFile keeps the level of the allowance in the data directory.
const trafficFile = "traffic.json"

// openTraffic opens the meter that all senders to outsiders share.
func (d *daemon) openTraffic(ctx context.Context) {
	d.traffic = traffic.Open(ctx, traffic.Options{Limits: d.conf.Traffic.Limits(),
		File: filepath.Join(d.conf.DataDir, trafficFile), NewPeer: !hasPeer(d.conf.DataDir),
		Logger: d.log(logging.Peer)})
}
