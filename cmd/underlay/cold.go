package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/coldstores"
	"github.com/underlay/underlay/peer/ipfs/cold"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// These variables let tests of the whole program see days of cold packs in seconds. They are no
// settings: a short round deletes objects that the snapshots of a disk still need.
const (
	envColdRound    = "UNDERLAY_TEST_COLD_ROUND"
	envColdPackSize = "UNDERLAY_TEST_COLD_PACK_SIZE"
)

// coldOptions returns nil without the setting storage.cold.
func (d *daemon) coldOptions() (_ *packs.ColdOptions, err error) {
	s := d.conf.Storage
	if s.Cold == "" {
		return nil, nil
	}
	o := &packs.ColdOptions{Place: cold.New(cold.Options{Place: s.Cold, Data: d.conf.DataDir,
		S3: api.S3Access{Endpoint: string(s.S3Endpoint), Region: s.S3Region, Key: s.S3Key,
			Secret: string(s.S3Secret), BucketInHost: s.S3BucketInHost}})}
	if d.lookup == nil { // a test without an environment
		return o, nil
	}
	if o.Round, err = d.coldRound(); err != nil {
		return nil, err
	}
	if o.Round != cold.DefaultRound {
		d.logger.Warn("cold packs are deleted early, as only tests may ask", "variable", envColdRound)
	}
	if text := cli.Getenv(d.lookup, envColdPackSize); text != "" {
		size, err := human.ParseSize(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", envColdPackSize, err)
		}
		o.PackSize = int64(size)
	}
	return o, nil
}

// coldRound returns the time of a round. After an error that is the default.
func (d *daemon) coldRound() (time.Duration, error) {
	if d.lookup == nil || cli.Getenv(d.lookup, envColdRound) == "" {
		return cold.DefaultRound, nil
	}
	text := cli.Getenv(d.lookup, envColdRound)
	round, err := time.ParseDuration(text)
	if err != nil || round <= 0 {
		return cold.DefaultRound, fmt.Errorf("%s must be a duration such as 2s, is %q", envColdRound,
			text)
	}
	return round, nil
}

var errOwnS3 = errors.New("storage.s3_key is a key of this cluster's own S3, which would keep " +
	"the cold packs on the same disks; use another service")

// coldKeyCheck returns a function that refuses a key of the cluster's own S3. Once the key has
// passed, the function needs no leader.
func (d *daemon) coldKeyCheck() func(context.Context) error {
	var passed atomic.Bool
	return func(ctx context.Context) error {
		id := d.conf.Storage.S3Key
		if id == "" || passed.Load() {
			return nil
		}
		key, err := d.guard.S3Key(ctx, id)
		switch {
		case err == nil && key.Secret == string(d.conf.Storage.S3Secret):
			return errOwnS3
		case err != nil && httperr.Status(err) != http.StatusForbidden:
			return fmt.Errorf("compare storage.s3_key with the cluster's own keys: %w", err)
		}
		passed.Store(true)
		return nil
	}
}

// openColdStores adds the stores in the members' places to the overview and to the metrics.
func (d *daemon) openColdStores() {
	round, _ := d.coldRound() // coldOptions refuses a wrong value
	o := coldstores.Options{Members: d.peer, State: d.peer.Replicated(), Round: round,
		Cluster: d.peer.ColdCluster, Overview: d.overview.Overview, Latest: d.overview.Latest}
	if own := d.peer.Options().Cold; own != nil {
		o.Place = own.Place
	}
	d.cold = coldstores.New(o)
	d.overview.Add(d.cold.Section())
	if o.Place != nil {
		d.meter.WatchCold(o.Place, d.cold.Unused)
	}
}

// checkColdRoom fails while this peer can use only its disk. A new mirror would keep the disk's
// size as its limit.
func (d *daemon) checkColdRoom(ctx context.Context) error {
	if d.conf.Storage.Cold == "" {
		return nil
	}
	o, err := d.overview.Overview(ctx)
	if own, _ := o.Peer(o.Asked); err == nil && own.Space() != own.Disk {
		return errors.New("its limit depends on storage.cold, which takes no uploads yet")
	}
	return err
}
