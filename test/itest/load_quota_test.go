package itest

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	racePins = 40
	raceSize = 1000 // bytes of a file
	// raceBytes is less than racePins files. Half of the pins are inline CIDs, which have few bytes.
	raceBytes = 30 * raceSize
)

// quotaRace pins and unpins through all peers with one credential. Its clients never exceed the
// quota, and can use all of it. Unpins free it again, and the usage survives a kill of all peers.
type quotaRace struct {
	*clients
	c                    *faultRun
	admin                string // token
	next, added, refused atomic.Int64
	cids                 []string // acknowledged pins
}

// content returns new bytes.
func (r *quotaRace) content(size int) []byte {
	return fmt.Appendf(nil, "%0*d", size, r.next.Add(1))
}

// try pins new content through a peer, and records the result.
func (r *quotaRace) try(p *Peer, byCid bool) error {
	var cid string
	var err error
	if byCid {
		cid = InlineCID(string(r.content(10)))
		_, err = p.Do(http.MethodPost, "/pins/"+cid)
	} else {
		cid, err = p.Add(r.content(raceSize), "cid-version=1&raw-leaves=true")
	}
	switch status, _ := asStatus(err); {
	case err == nil:
		r.added.Add(1)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.cids = append(r.cids, cid)
	case status == http.StatusInsufficientStorage:
		r.refused.Add(1)
	}
	return err
}

// take returns an acknowledged CID for a caller that unpins it.
func (r *quotaRace) take() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.cids) == 0 {
		return ""
	}
	cid := r.cids[0]
	r.cids = r.cids[1:]
	return cid
}

// everywhere runs do with five clients on each peer.
func (r *quotaRace) everywhere(do func(p *Peer, n int)) {
	var running sync.WaitGroup
	for _, p := range r.c.Peers {
		for n := range 5 {
			running.Go(func() { do(p, n) })
		}
	}
	running.Wait()
}

// verify checks that no running peer has applied more pins than the quota allows.
func (r *quotaRace) verify() {
	for _, p := range r.c.running() {
		if pins, err := p.Allocations(); err == nil && len(pins) > racePins {
			r.t.Errorf("%s has %d pins, want at most %d", p.Name, len(pins), racePins)
		}
		if got, err := p.used(); err == nil && (got.Pins > racePins || got.Bytes > raceBytes) {
			r.t.Errorf("usage of the credential on %s: %+v, want at most %+v", p.Name, got,
				usage{racePins, raceBytes})
		}
	}
}

// usage checks that the usage of the credential equals the sum of its pins, and returns it.
func (r *quotaRace) usage() (kept usage) {
	r.t.Helper()
	Eventually(r.t, time.Minute, func() error {
		pins, err := r.c.Peers[1].Allocations()
		if err != nil {
			return err
		}
		kept = usage{Pins: uint64(len(pins))}
		for cid := range pins {
			if strings.HasPrefix(cid, "bafkr") { // a file
				kept.Bytes += raceSize
			} else { // an inline CID
				kept.Bytes += 10
			}
		}
		for _, p := range r.c.Peers {
			if got, err := p.used(); err != nil || got != kept {
				return fmt.Errorf("usage on %s: %+v, %v, want %+v", p.Name, got, err, kept)
			}
		}
		return nil
	})
	return kept
}

// quotaChurn fills the quota twice, and then starts clients that pin and unpin.
func quotaChurn(c *faultRun) workload {
	t := c.t
	r := &quotaRace{clients: newClients(t, 30), c: c, admin: mustToken(t, c.Peers[0], `"admin"`)}
	c.As(r.admin)
	_, token := c.Peers[0].makeLimited(t, fmt.Sprintf(`"max_pins": %d, "max_bytes": %d`, racePins,
		raceBytes))
	c.As(token)
	fill := func() {
		r.everywhere(func(p *Peer, n int) {
			for range 6 {
				_ = r.try(p, n%2 == 0)
			}
			r.verify()
		})
	}
	fill()
	if kept := r.usage(); kept.Pins != racePins || r.added.Load() != racePins ||
		r.refused.Load() == 0 {
		t.Errorf("%d pins acknowledged, %d refused, usage %+v; want %d acknowledged and some refused",
			r.added.Load(), r.refused.Load(), kept, racePins)
	}
	for range 15 {
		c.must(c.Peers[2].Do(http.MethodDelete, "/pins/"+r.take()))
	}
	if kept := r.usage(); kept.Pins != racePins-15 {
		t.Errorf("usage after 15 unpins: %+v, want %d pins", kept, racePins-15)
	}
	fill()
	if kept := r.usage(); kept.Pins != racePins {
		t.Errorf("usage after unpins and new pins: %+v, want %d pins", kept, racePins)
	}
	r.everywhere(func(p *Peer, n int) {
		r.run(fmt.Sprint(p.Name, " ", n), 100*time.Millisecond, func(int) error {
			err := r.try(p, n%2 == 0)
			if errors.Is(err, syscall.ECONNREFUSED) {
				return err
			}
			if cid := r.take(); cid != "" {
				_, _ = p.Do(http.MethodDelete, "/pins/"+cid) // may fail during a fault
			}
			return err
		})
	})
	return r
}

func (r *quotaRace) finish() {
	r.stop()
	kept := r.usage()
	allKilled(r.c)
	if again := r.usage(); again != kept {
		r.t.Errorf("usage after a restart of all peers: %+v, want %+v", again, kept)
	}
	r.verify()
	r.c.As(r.admin)
}
