package coldstores

import (
	"errors"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
)

// The stores of the original cluster look unused to a trial.
func TestTrialCallsNoStoreUnused(t *testing.T) {
	ctx, state := authz.AsOperator(t.Context()), lone.Open(t, t.TempDir())
	s := hourlyStores()
	s.o.State = state
	s.unused.Store(&[]string{"X"})
	unused := func() int {
		v := api.Vitals{Cold: new(api.ColdVitals)}
		s.Section().Report(ctx, &v)
		return len(v.Cold.Unused)
	}
	before := unused()
	testkit.Must(t, records.Commit(ctx, state, trial.BeginOp(time.Now())))
	if err := s.Remove(ctx, "X", true); !errors.Is(err, trial.ErrTrial) {
		t.Errorf("a forced removal: %v", err)
	}
	if after := unused(); before != 1 || after != 0 {
		t.Errorf("%d stores are unused before the trial, and %d during it", before, after)
	}
	if measured := s.Unused(); len(measured) > 0 {
		t.Errorf("the metric counts %v", measured)
	}
	stopped := storeInfo{ID: "X", Cluster: "ours", LastToken: time.Now().Add(-quietPeriod)}
	store := s.describe(stopped, "/p", healthy(), s.checkNoTrial(ctx) != nil)
	if store.State != api.StoreUnknown {
		t.Errorf("the store of a stopped original is listed as %s", store.State)
	}
}
