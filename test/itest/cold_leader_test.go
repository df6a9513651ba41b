package itest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// The changes of the files run on the leader. They go on while only its place is away.
func TestLeaderWithoutItsPlace(t *testing.T) {
	t.Parallel()
	c := startColdIn(t, usualColdPace(), storetest.Start(t, storetest.AWS()))
	leader, healthy := c.Peers[0], c.Peers[1]
	c.awaitWell()
	c.giveLead(leader)
	testkit.Must(t, healthy.WriteFile("/old", testkit.RandomBytes(2<<20)))
	c.fill(leader, healthy)
	store := c.storeOf(leader)
	c.bucket.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		return strings.Contains(r.URL.String(), store) && hangUp(w, r)
	})
	c.awaitDoubt(leader)
	Eventually(t, coldWait, func() error {
		return healthy.WriteFile("/old", testkit.RandomBytes(2<<20))
	})
	for i := range coldDisk >> 20 { // more than the former leader's disk takes
		Eventually(t, coldWait, func() error {
			return healthy.WriteFile(fmt.Sprint("/new", i), testkit.RandomBytes(1<<20))
		})
	}
	if c.Leader() == leader {
		t.Errorf("%s leads without its place", leader.Name)
	}
}
