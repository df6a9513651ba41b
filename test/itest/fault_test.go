package itest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// faultRow is a row of the table of fault tests.
type faultRow struct {
	name   string
	start  func(*faultRun) workload
	faults []fault // strike in turn
	rounds int     // faults per epoch
	epochs int     // each has a new workload
}

// The faults of these rows have time limits, see [TimeLimit].
func TestFaultsWithTimeLimits(t *testing.T) {
	t.Parallel()
	for _, row := range []faultRow{
		{"no clients, failover and restarts", noClients, []fault{failover, restartInTurn,
			startInOrder(2, 0, 1), startInOrder(0, 1, 2), startInOrder(0, 2, 1), startInOrder(1, 0, 2),
			startInOrder(1, 2, 0), startInOrder(2, 1, 0)}, testkit.Scaled(4, 8), 1},
		{"pins, long absence", pinsOnly, []fault{victimAbsent, othersAbsent}, 2, 1},
		{"pins and files, all killed", pinsAndFiles, []fault{recoversWithin(15*time.Second, allKilled)},
			testkit.Scaled(2, 50), 1},
		{"pins and files, leader stops", writesThatNeverFail, []fault{leaderStops},
			1, testkit.Scaled(1, 10)},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			row.play(t, Start(t), testkit.Seed(t))
		})
	}
}

// TestFaults runs each workload while faults strike the cluster. The workloads and the faults state
// their invariants.
func TestFaults(t *testing.T) {
	t.Parallel()
	const large = 256 << 10
	for _, row := range []faultRow{
		{"linearizable pins, leader killed or frozen", pinHistory,
			[]fault{leaderRestarts, leaderRestarts, leaderRestarts, leaderFrozen},
			testkit.Scaled(4, 12), testkit.Scaled(1, 20)},
		{"files and names, leader killed", together(fileChanges, publications),
			[]fault{leaderRestarts, leaderDown}, testkit.Scaled(3, 40), 1},
		// The next two workloads have short rows of their own, because their state grows with time.
		{"settings, leader killed", settingChanges, []fault{leaderDown}, testkit.Scaled(1, 5), 1},
		{"pinning requests, leader or all killed", pinningRequestLoad, []fault{leaderDown, allKilled},
			testkit.Scaled(2, 6), 1},
		{"quota, leader killed", quotaChurn, []fault{leaderDown}, 2, 1},
		{"add, peer killed", single(addFile, dagShape{roots: 1, branches: 1,
			leaves: testkit.Scaled(60, 800), size: large}), []fault{victimRestarts},
			testkit.Scaled(2, 10), 1},
		{"import, peer killed", single(importCAR, dagShape{roots: 2, branches: 1,
			leaves: testkit.Scaled(30, 400), size: large}), []fault{victimRestarts},
			testkit.Scaled(2, 10), 1},
		{"pin, peer killed", single(pinFromOther, dagShape{roots: 1, branches: testkit.Scaled(2, 500),
			leaves: 200, size: 100}), []fault{victimRestarts}, 2, 1},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			row.play(t, Start(t), testkit.Seed(t))
		})
	}
}

// faultRun is a running row.
type faultRun struct {
	*Cluster
	t            *testing.T
	seed         uint64
	random       *rand.Rand
	epoch, round int
	work         workload
	victim       *Peer // the leader when the epoch began, unless the workload chooses another
}

func (row faultRow) play(t *testing.T, c *Cluster, seed uint64) {
	r := &faultRun{Cluster: c, t: t, seed: seed, random: rand.New(rand.NewPCG(seed, 0))}
	for r.epoch = 0; r.epoch < row.epochs && !t.Failed(); r.epoch++ {
		r.victim = c.Leader()
		r.work = row.start(r)
		for r.round = range row.rounds {
			r.work.progress()
			row.faults[r.round%len(row.faults)](r)
			c.AwaitReady(c.Peers...)
			if r.work.verify(); t.Failed() {
				t.Fatalf("after fault %d of epoch %d", r.round+1, r.epoch+1)
			}
		}
		r.work.progress()
		r.work.finish()
	}
}

// outcome is the result of a request, as its client knows it.
type outcome int

const (
	done    outcome = iota // acknowledged
	absent                 // the pin does not exist
	unknown                // failed or interrupted: it may have taken effect
	unsent                 // connection refused: it has not taken effect
)

func (o outcome) String() string { return [...]string{"done", "absent", "unknown", "unsent"}[o] }

// errRefused marks an error status that no fault explains.
var errRefused = errors.New("a valid request was refused")

// outcomeOf returns the outcome of a request to the REST API.
func outcomeOf(err error) (outcome, error) {
	if err == nil {
		return done, nil
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return unsent, nil
	}
	status, ok := errors.AsType[*StatusError](err)
	switch {
	case !ok || status.Code >= http.StatusInternalServerError:
		return unknown, nil
	case status.Code == http.StatusNotFound:
		return absent, nil
	default:
		return unknown, fmt.Errorf("%w: %w", errRefused, err)
	}
}
