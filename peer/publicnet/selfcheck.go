package publicnet

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// This file checks a random sample regularly: a pin that this member announces, a file or folder
// inside one, and a name.
//
// Promise: a result names no content, because all accounts may read it. The log does.

const (
	// The interval of the checks doubles from firstCheck to checkEvery.
	firstCheck = 20 * time.Second
	checkEvery = 15 * time.Minute
	// recheckEvery is the longest interval after a failure.
	recheckEvery = time.Minute
	// retryDelay is the time that new content gets before a failure counts.
	retryDelay = 10 * time.Second
	// maxCandidates is the number of local pins among which a check looks for its sample.
	maxCandidates = 32
)

// sample is a pin, file or name that a self-check looks up.
type sample struct {
	kind    string
	target  path.Path
	steps   func(*probe, context.Context)
	current func() bool // reports whether the cluster still offers it
}

// serveSelfChecks checks samples until ctx ends.
func (s *Service) serveSelfChecks(ctx context.Context) {
	if s.o.NoSelfChecks {
		return
	}
	ctx, loop := loops.Start(ctx, "check that strangers can fetch", loops.Long)
	defer loop.Stop()
	for wait := firstCheck; loop.Sleep(ctx, wait, nil); {
		result, err := s.checkSample(ctx)
		loop.Fail(err)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			s.o.Logger.Warn("cannot check whether strangers can fetch content", "error", err)
		case result.Checked == 0:
			s.selfCheck.Store(nil)
		default:
			s.selfCheck.Store(&result)
		}
		if wait = min(2*wait, checkEvery); result.Failure != "" {
			wait = min(wait, recheckEvery)
		}
	}
}

// checkSample stops at the first failure.
func (s *Service) checkSample(ctx context.Context) (result api.SelfCheck, err error) {
	result.At = time.Now()
	samples, err := s.drawSamples(ctx)
	if err != nil {
		return result, err
	}
	for _, one := range samples {
		found, err := s.check(ctx, one.target, one.steps)
		if err == nil && !found.Found && syncs.Sleep(ctx, retryDelay) {
			if !one.current() {
				continue
			}
			found, err = s.check(ctx, one.target, one.steps)
		}
		if err != nil {
			return result, err
		}
		result.Checked++
		if !found.Found {
			result.Failure = fmt.Sprintf("%s: %s", one.kind, found.Steps[len(found.Steps)-1].Text)
			if last := s.selfCheck.Load(); last == nil || last.Failure == "" {
				s.o.Logger.Warn("strangers cannot fetch content", "path", one.target.String(),
					"reason", result.Failure)
			}
			break
		}
	}
	return result, nil
}

// drawSamples returns up to one sample of each kind.
func (s *Service) drawSamples(ctx context.Context) (samples []sample, err error) {
	pins, err := s.drawPins(ctx)
	if err != nil {
		return nil, err
	}
	of := func(kind string, c cid.Cid, pin job) sample {
		return sample{kind, path.FromCid(c), (*probe).search,
			func() bool { return s.Announces(pin.root) }}
	}
	if len(pins) > 0 {
		samples = append(samples, of("a pin", pins[0].root, pins[0]))
	}
	for _, pin := range slices.DeleteFunc(pins, func(j job) bool { return j.scope != tree }) {
		var inside []cid.Cid
		err := s.walk(ctx, pin.root, false, func(c cid.Cid) bool {
			inside = append(inside, c)
			return len(inside) < smallTree
		})
		if err == nil && len(inside) > 0 {
			samples = append(samples, of("a file inside a pin", inside[rand.N(len(inside))], pin))
			break
		}
	}
	names, err := s.o.Names.Published(ctx)
	if len(names) > 0 {
		name := names[rand.N(len(names))]
		samples = append(samples, sample{"a name", name.AsPath(), (*probe).lookUpName, func() bool {
			_, revision, err := s.o.Names.Target(ctx, name)
			return err == nil && revision > 0
		}})
	}
	return samples, err
}

// drawPins returns some random pins that this member announces.
func (s *Service) drawPins(ctx context.Context) (drawn []job, err error) {
	if !s.strategy.roots {
		return nil, nil
	}
	seen := 0
	err = s.o.Pins.Each(ctx, func(c cid.Cid, status clusterapi.IPFSPinStatus) error {
		if seen++; len(drawn) < maxCandidates {
			drawn = append(drawn, s.pinJob(c, status))
		} else if i := rand.N(seen); i < maxCandidates {
			drawn[i] = s.pinJob(c, status)
		}
		return nil
	})
	rand.Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
	return slices.DeleteFunc(drawn, func(j job) bool { return !s.Announces(j.root) }), err
}
