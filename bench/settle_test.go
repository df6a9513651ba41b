package bench

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/itest"
)

const (
	// sampleSize is the number of CIDs that are polled. More would slow down the cluster, fewer would
	// miss its last pins.
	sampleSize = 200
	// statusBatch is the number of CIDs in a request when all are checked.
	statusBatch = 100
	// settleLimit is the timeout for all nodes.
	settleLimit = 30 * time.Minute
)

// checkpoint is a point in a measurement.
type checkpoint struct {
	at  time.Time
	cpu time.Duration // of all processes of a side so far
}

func (s *side) mark(b *testing.B) checkpoint {
	b.Helper()
	return checkpoint{at: time.Now(), cpu: cpuTime(b, s.pids())}
}

// awaitSettled waits until all CIDs have the status want on every host's node, and returns that
// moment. It polls a random sample and then checks all CIDs once. The CIDs must be in the order of
// their requests.
func awaitSettled(b *testing.B, s *side, want string, cids []string) checkpoint {
	b.Helper()
	chosen := rand.Perm(len(cids))[:min(sampleSize, len(cids))]
	slices.Sort(chosen)
	sample := make([]string, len(chosen))
	for i, n := range chosen {
		sample[i] = cids[n]
	}
	awaitEach(b, s, want, sample)
	done := s.mark(b)
	if missing := unsettled(s, want, cids); len(missing) > 0 {
		awaitEach(b, s, want, missing)
		done = s.mark(b)
	}
	return done
}

// awaitEach waits for the last CID first. When that is settled, one more request usually shows that
// all others are.
func awaitEach(b *testing.B, s *side, want string, cids []string) {
	b.Helper()
	for i := range s.hosts {
		for rest := cids; len(rest) > 0; {
			last := rest[len(rest)-1]
			itest.Eventually(b, settleLimit, func() error { return s.settled(i, want, last) })
			rest = rest[:len(rest)-1]
			// A request without CIDs would list all pins.
			if len(rest) > 0 && len(rest) <= sampleSize && s.settled(i, want, rest...) == nil {
				break
			}
		}
	}
}

// unsettled returns the batches of CIDs that do not have the status want on some host.
func unsettled(s *side, want string, cids []string) []string {
	found := make([][]string, len(s.hosts))
	var g errgroup.Group
	for i := range s.hosts {
		g.Go(func() error {
			for batch := range slices.Chunk(cids, statusBatch) {
				if s.settled(i, want, batch...) != nil {
					found[i] = append(found[i], batch...)
				}
			}
			return nil
		})
	}
	_ = g.Wait() // the functions return no errors
	return slices.Concat(found...)
}
