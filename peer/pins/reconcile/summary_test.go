package reconcile

import (
	"maps"
	"math/rand/v2"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// The running sums of a backlog equal a count of the pins that it does not list.
func TestSummariesMatchRecount(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 7)) // repeatable on purpose
	r := &Reconciler{pending: newOperationSet(), queue: newQueue()}
	statuses := []clusterapi.TrackerStatus{clusterapi.TrackerStatusPinQueued,
		clusterapi.TrackerStatusPinning, clusterapi.TrackerStatusPinError}
	const cids = 2 * minSummarized
	const onNoMember = 0 // a key beside the statuses
	for range 20 {
		for range cids {
			c, op := testCid(random.IntN(cids)), operation{status: statuses[random.IntN(3)]}
			if random.IntN(10) > 0 {
				op.absence = &absence{hash: hashOf(c.KeyString()), group: random.Uint64N(3),
					revision: random.Uint64N(100)}
			}
			if random.IntN(2) == 0 {
				op.onNoMember = c
			}
			if r.pending.set(c, op); random.IntN(10) == 0 {
				r.pending.remove(c)
			}
		}
		q := BacklogQuery{Index: 90 + random.Uint64N(20), Listed: 1 << random.IntN(64)}
		changed := clusterapi.NewCid(testCid(random.IntN(cids)))
		listed, summary, _ := r.backlogCandidates([]clusterapi.Cid{changed}, q)
		rest := maps.Clone(r.pending.operations)
		for _, c := range listed {
			delete(rest, c.Cid)
		}
		digests, counts := make(map[summaryKey]uint64), make(map[[2]uint64]int)
		for c, op := range rest {
			if c == changed.Cid || op.absence.revision > q.Index || op.absence.partition() == q.Listed {
				t.Fatalf("%s is not listed", c)
			}
			digests[op.absence.key()] += op.absence.hash
		}
		for _, op := range rest {
			counts[[2]uint64{digests[op.absence.key()] + op.absence.group, uint64(op.status)}]++
			if op.onNoMember.Defined() {
				counts[[2]uint64{digests[op.absence.key()] + op.absence.group, onNoMember}]++
			}
		}
		got := make(map[[2]uint64]int)
		for _, pins := range summary {
			if pins.OnNoMember != 0 {
				got[[2]uint64{pins.Digest, onNoMember}] = pins.OnNoMember
			}
			for status, count := range pins.ByStatus {
				got[[2]uint64{pins.Digest, uint64(status)}] = count
			}
		}
		if !maps.Equal(got, counts) {
			t.Fatalf("the summary is %v, want %v", got, counts)
		}
	}
}
