package itest

import (
	"bytes"
	"fmt"
	"net/http"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// fault strikes a cluster. All peers run again when it returns, but need not be ready.
type fault func(*faultRun)

// leaderRestarts kills the leader and starts it again at once.
func leaderRestarts(r *faultRun) {
	r.victim = r.Leader()
	victimRestarts(r)
}

func victimRestarts(r *faultRun) {
	r.Kill(r.victim)
	r.Restart(r.victim)
}

// leaderDown kills the leader. The others must serve the workload without it.
func leaderDown(r *faultRun) {
	leader := r.Leader()
	r.Kill(leader)
	r.work.progress()
	r.work.verify()
	r.Restart(leader)
}

// leaderStops is a planned restart of the leader, which hands over its role first.
func leaderStops(r *faultRun) {
	r.Stop(r.victim)
	r.work.progress()
	r.Restart(r.victim)
}

// failover kills the leader. The others must accept an add within 5 s, and the old leader must
// fetch it when it is back.
func failover(r *faultRun) {
	leader := r.Leader()
	r.add(leader, []byte("before the leader died"), "")
	r.Kill(leader)
	content, began := []byte("added while the old leader is dead"), time.Now()
	cid := r.add(r.Others(leader)[0], content, "")
	r.expectWithin("the first add after a kill of the leader", began, TimeLimit(5*time.Second))
	r.RestartReady(leader)
	r.expectEverywhere(cid, content)
}

// allKilled kills all peers at the same moment.
func allKilled(r *faultRun) {
	r.KillAll(r.Peers...)
	r.RestartReady(r.Peers...)
}

// recoversWithin is a fault with a time limit.
func recoversWithin(limit time.Duration, f fault) fault {
	return func(r *faultRun) {
		defer r.expectWithin("the recovery", time.Now(), TimeLimit(limit))
		f(r)
	}
}

// restartInTurn restarts two peers one after the other. The third must connect to both again.
func restartInTurn(r *faultRun) {
	for _, p := range []*Peer{r.Peers[1], r.Peers[0]} {
		r.Stop(p)
		r.RestartReady(p)
	}
	r.expectWhole("peer2 and peer1 restarted")
}

// startInOrder stops all peers, and starts them one by one.
func startInOrder(order ...int) fault {
	return func(r *faultRun) {
		for _, p := range r.Peers {
			r.Stop(p)
		}
		first := r.Peers[order[0]]
		r.Restart(first)
		Eventually(r.t, time.Minute, func() error { // it is not ready without a majority
			_, err := first.Do(http.MethodGet, "/version")
			return err
		})
		for _, i := range order[1:] {
			r.RestartReady(r.Peers[i])
		}
		r.expectWhole(fmt.Sprintf("all peers restarted in the order %v", order))
	}
}

func victimAbsent(r *faultRun) { r.absence(r.victim) }
func othersAbsent(r *faultRun) { r.absence(r.Others(r.victim)...) }

// absence keeps peers down for long. They must be ready at once when they are back.
func (r *faultRun) absence(peers ...*Peer) {
	away := time.Duration(testkit.Scaled(4, 60)) * time.Second
	r.KillAll(peers...)
	<-time.After(away) // the length of the absence is the fault
	for _, p := range peers {
		r.Restart(p)
	}
	r.expectWhole(fmt.Sprintf("%d peers restarted after %s", len(peers), away))
}

// expectWithin logs the time since began, and checks it.
func (c *Cluster) expectWithin(what string, began time.Time, limit time.Duration) {
	c.t.Helper()
	took := time.Since(began).Round(time.Millisecond)
	c.t.Logf("%s took %s", what, took)
	if took > limit {
		c.t.Errorf("%s took %s, want at most %s", what, took, limit)
	}
}

// expectEverywhere checks that every gateway serves a file, and waits until all peers hold it.
func (c *Cluster) expectEverywhere(cid string, content []byte) {
	c.t.Helper()
	for _, p := range c.Peers {
		if got, err := p.Fetch("/ipfs/" + cid); err != nil || !bytes.Equal(got, content) {
			c.t.Errorf("%s through %s: %d bytes, %v, want %d", cid, p.Name, len(got), err, len(content))
		}
		Eventually(c.t, 30*time.Second, func() error { return p.PinnedOn(cid, len(c.Peers)) })
	}
}

// joinLimit is the longest time until a restarted peer is ready, if a majority runs.
const joinLimit = 5 * time.Second

// expectWhole checks that all peers are ready and reach each other within joinLimit, and that each
// peer reads the writes of each.
func (c *Cluster) expectWhole(event string) {
	c.t.Helper()
	began := time.Now()
	for _, p := range c.Peers {
		Eventually(c.t, time.Minute, func() error {
			if err := health(p); err != nil {
				return err
			}
			return p.reaches(len(c.Peers))
		})
	}
	c.expectWithin(event+": getting ready", began, TimeLimit(joinLimit))
	for _, p := range c.Peers {
		name := fmt.Sprintf("%d", time.Now().UnixNano())
		cid := InlineCID(name)
		if _, err := p.Do(http.MethodPost, "/pins/"+cid+"?name="+name); err != nil {
			c.t.Errorf("%s: write through %s: %v", event, p.Name, err)
			continue
		}
		c.Acked(cid)
		for _, q := range c.Peers {
			if pin, err := q.Allocation(cid); err != nil || pin.Name != name {
				c.t.Errorf("%s: pin through %s, read through %s: name %q, %v, want %q", event, p.Name, q.Name,
					pin.Name, err, name)
			}
		}
	}
}
