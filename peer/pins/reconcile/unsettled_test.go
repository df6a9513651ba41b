package reconcile

import (
	"slices"
	"testing"
	"testing/synctest"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// The failed pins are known beside more waiting pins than a backlog lists.
func TestCandidatesAmongManyUnavailablePins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		if _, known := g.Candidates(clusterapi.TrackerStatusError); known {
			t.Error("the candidates are known before the first scan")
		}
		g.startWithPins(nil)
		for n := range maxBacklog + 2 {
			g.markUnavailable(testCid(n), n == 0, new(absence))
		}
		failed, known := g.Candidates(clusterapi.TrackerStatusError)
		want := []clusterapi.Cid{clusterapi.NewCid(testCid(0))}
		if !known || !slices.Equal(failed, want) {
			t.Errorf("%d pins may have failed, known %t; want only %s", len(failed), known, want)
		}
		if queued, _ := g.Candidates(clusterapi.TrackerStatusQueued); len(queued) != maxBacklog+1 {
			t.Errorf("%d pins may be queued, want %d", len(queued), maxBacklog+1)
		}
		for _, filter := range []clusterapi.TrackerStatus{anyStatus, clusterapi.TrackerStatusRemote,
			clusterapi.TrackerStatusError | clusterapi.TrackerStatusPinned,
			clusterapi.TrackerStatusUnexpectedlyUnpinned} {
			if _, known := g.Candidates(filter); known {
				t.Errorf("the candidates for %q are known, although any pin may match", filter)
			}
		}
	})
}
