package ipns

import (
	"testing"
	"time"

	"github.com/ipfs/boxo/namesys"

	"github.com/underlay/underlay/consensus/authz"
)

// A record lasts as long as the members' clocks say, on a peer with a wrong clock too.
func TestRecordsEndByTheClusterClock(t *testing.T) {
	for name, behind := range map[string]time.Duration{
		"this machine is a year ahead":  365 * 24 * time.Hour,
		"this machine is a year behind": -365 * 24 * time.Hour,
	} {
		t.Run(name, func(t *testing.T) {
			s, passed := newState(t), time.Duration(0)
			s.now = func() time.Time { return time.Now().Add(passed - behind) }
			n := newNames(t, s)
			key, name := newKey(t)
			value := newPath(t, "value")
			if err := n.Node().Namesys.Publish(authz.AsOperator(t.Context()), key, value,
				namesys.PublishWithEOL(time.Now().Add(time.Hour))); err != nil {
				t.Fatal(err)
			}
			if left := validity(t, s.record(t, name)).Sub(s.now()); left < 59*time.Minute ||
				left > time.Hour {
				t.Errorf("a record for an hour ends in %v", left)
			}
			wantResolved(t, n, name.AsPath(), value)
			// It keeps records of foreign keys.
			if err := n.republish(authz.AsOperator(t.Context())); err != nil {
				t.Fatal(err)
			}
			wantResolved(t, n, name.AsPath(), value)
			passed = 2 * time.Hour
			if rec, _, err := n.find(authz.AsOperator(t.Context()), name); err != nil || rec != nil {
				t.Errorf("after its end the cluster still has the record (%v)", err)
			}
		})
	}
}
