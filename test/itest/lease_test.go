package itest

import (
	"fmt"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/lease"
)

// A follower that was suspended during a change has it in its very next response, whoever wrote it.
// Without a majority it serves the last version, also after a crash.
func TestNamesOnASuspendedFollower(t *testing.T) {
	t.Parallel()
	c := Start(t)
	followers := c.Others(c.Leader())
	writer, frozen := followers[0], followers[1]
	one, two := c.add(writer, []byte("one"), ""), c.add(writer, []byte("two"), "")
	for _, cid := range []string{one, two} {
		Eventually(t, time.Minute, func() error { return writer.PinnedOn(cid, 3) })
	}
	post := func(url, body string) func() {
		return func() { c.must(writer.post(url, body)) }
	}
	post("/names/site", fmt.Sprintf(`{"cid": %q}`, one))()
	key := "/ipns/" + writer.keyCommand(t, "name/publish", "/ipfs/"+one).Name
	for _, step := range []struct {
		change              func()
		path, before, after string
	}{
		{post("/names/site", fmt.Sprintf(`{"cid": %q}`, two)), "/ipns/site/", "one", "two"},
		{func() { writer.keyCommand(t, "name/publish", "/ipfs/"+two) }, key, "one", "two"},
		{post("/deny", fmt.Sprintf(`{"rule": %q}`, one)), "/ipfs/" + one, "one", "410"},
	} {
		c.must(nil, c.allShow(step.before, step.path, step.path)) // the second time from memory
		began := time.Now()
		c.must(frozen.Allocations()) // the leader now counts it as a holder of a lease
		c.Pause(frozen)
		step.change()
		if took := time.Since(began); took < lease.Duration {
			t.Errorf("a change of %s was acknowledged after %s, during a lease", step.path, took)
		}
		c.Resume(frozen)
		if got, err := frozen.Fetch(step.path); string(got) == step.before {
			t.Errorf("%s on the resumed follower: %q, %v, want %s", step.path, got, err, step.after)
		}
		c.must(nil, c.allShow(step.after, step.path))
	}

	post("/names/later", fmt.Sprintf(`{"cid": %q}`, two))()
	c.must(nil, c.allShow("two", "/ipns/later/"))
	c.KillAll(c.Others(frozen)...)
	awaitNoLeader(t, frozen)
	c.must(nil, c.allShow("two", "/ipns/later/", key))
	c.Kill(frozen)
	c.Restart(frozen)
	Eventually(t, time.Minute, func() error { return c.allShow("two", "/ipns/later/", key) })
	c.RestartReady(followers[0])
}
