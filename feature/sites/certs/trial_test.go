package certs

import (
	"errors"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/test/testkit"
)

func TestTrialOrdersNothing(t *testing.T) {
	c := newCluster(t)
	a := c.startPebble()
	testkit.Must(t, records.Commit(c.ctx, c, trial.BeginOp(time.Now())))
	c.lead(a)
	c.after(0)
	_, renewal := c.Renew(c.ctx, c.host)
	for _, err := range []error{renewal, c.Order(c.ctx, c.host)} {
		if !errors.Is(err, trial.ErrTrial) {
			t.Errorf("a request for a certificate: %v", err)
		}
	}
	a.expect(t, orderPath, 0, "during a trial")

	mark, err := trial.Read(c.ctx, c)
	testkit.Must(t, err)
	testkit.Must(t, records.Commit(c.ctx, c, trial.EndOp(mark)))
	c.after(0)
	c.leaf()
}
