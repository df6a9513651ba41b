package overview

import (
	"context"
	"slices"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/peer/pins/reconcile"
)

func (m modelPeer) CandidatesAt(_ context.Context, _ uint64,
	filter clusterapi.TrackerStatus) (cids []clusterapi.Cid, known bool, _ error) {
	for c, statuses := range m.statuses {
		if statuses[m.id].Match(filter) {
			cids = append(cids, c)
		}
	}
	return cids, m.scanning != m.id, nil
}

// The candidates are those of all members, or unknown.
func TestCandidates(t *testing.T) {
	for name, row := range map[string]struct {
		change func(*model)
		known  bool
	}{
		"all members reply": {func(*model) {}, true},
		"one scans":         {func(m *model) { m.scanning = m.states[1].id }, false},
		"one is down":       {func(m *model) { m.states[2].reachable = false }, false},
	} {
		m, c := newModel(t, 3)
		for _, letters := range []string{"eee", "hhe", "hhh", "qfh"} {
			m.pin(letters, 0, 0)
		}
		row.change(m)
		got, known := c.backlogs.allCandidates(t.Context(), m.states,
			candidateQuery{Filter: int(clusterapi.TrackerStatusError)})
		want := reconcile.SortedSet([]clusterapi.Cid{m.pins[0].Cid, m.pins[1].Cid})
		if known != row.known || known && !slices.Equal(got, want) {
			t.Errorf("%s: the candidates are %v, known %t", name, got, known)
		}
	}
}
