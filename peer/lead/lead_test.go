package lead

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/members/topology"
	"github.com/underlay/underlay/test/testkit/sharedlog"
)

// cluster has the voters a, b and c, with real replicated values. The test sets its time and its
// network. Every selector runs on the member that leads at its creation.
type cluster struct {
	records.State
	t      *testing.T
	ctx    context.Context
	now    time.Time
	leader peer.ID
	term   uint64
	far    peer.ID // the distant voter, if any
	old    peer.ID // the voter that reports no links, if any
	refuse error   // the result of MoveLead
	calls  int     // calls of MoveLead
}

func newCluster(t *testing.T) *cluster {
	return &cluster{State: sharedlog.New().Join(t), t: t, ctx: authz.AsOperator(t.Context()),
		now: time.Now(), leader: "a", term: 1, far: "a"}
}

func (c *cluster) Now() time.Time { return c.now }

func (c *cluster) Status() consensus.Status {
	return consensus.Status{ID: c.leader, Leader: c.leader, Term: c.term}
}

func (c *cluster) MoveLead(_ context.Context, to peer.ID) (uint64, error) {
	c.calls++
	if c.refuse == nil && to != c.leader {
		c.leader, c.term = to, c.term+1
	}
	return c.term, c.refuse
}

func (c *cluster) Topology(context.Context) (table topology.Table) {
	ids := []peer.ID{"a", "b", "c"}
	for _, id := range ids {
		links := make(map[peer.ID]topology.Link)
		for _, other := range ids {
			took := time.Millisecond
			if id == c.far || other == c.far {
				took *= 120
			}
			links[other] = topology.Link{Up: true, Fastest: took, Median: took}
		}
		delete(links, id)
		if id == c.old {
			links = nil
		}
		table = append(table, topology.Member{ID: id, Voter: true, Links: links})
	}
	return table
}

func (c *cluster) selector() *Selector {
	return New(c, c.MoveLead, c, slog.New(slog.DiscardHandler))
}

// never is the time after which expectAttemptAfter gives up.
const never = 10 * time.Minute

// expectAttemptAfter runs the task of a new leader until it tries to move the lead. It calls each
// function before every check.
func (c *cluster) expectAttemptAfter(want time.Duration, each ...func(elapsed time.Duration)) {
	c.t.Helper()
	d, began, calls := c.selector().LeaderTask(), c.now, c.calls
	for ; c.now.Sub(began) < never; c.now = c.now.Add(d.Every) {
		for _, f := range each {
			f(c.now.Sub(began))
		}
		_, err := d.Do(c.ctx)
		c.check(err)
		if c.calls > calls {
			break
		}
	}
	if got := c.now.Sub(began); got != want {
		c.t.Fatalf("the leader has waited %s, want %s", got, want)
	}
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func TestGainMustLast(t *testing.T) {
	c := newCluster(t)
	c.expectAttemptAfter(never, func(elapsed time.Duration) {
		c.far = "a"
		if elapsed%(18*time.Second) == 0 {
			c.far = ""
		}
	})
	c.expectAttemptAfter(15 * time.Second)
	c.expectAttemptAfter(never)
}

func TestNextLeaderKeepsTheCooldown(t *testing.T) {
	for name, row := range map[string]struct {
		refuse error
		jump   time.Duration
		want   time.Duration
	}{
		"after a move":          {nil, 0, 3 * time.Minute},
		"after a failed move":   {errors.New("timeout"), 0, 3 * time.Minute},
		"the clock is set back": {nil, -24 * time.Hour, 15 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.refuse = row.refuse
			c.expectAttemptAfter(15 * time.Second)
			c.far, c.now = c.leader, c.now.Add(row.jump)
			c.expectAttemptAfter(row.want)
		})
	}
}

func TestOnlyARestartOfTheServerEndsTheCooldown(t *testing.T) {
	last := move{time.Now(), "server", "first"}
	for name, row := range map[string]struct {
		to, process        string
		gainsReach, delays bool
	}{
		"after its restart": {"server", "second", true, false},
		"a flapping link":   {"server", "first", true, true},
		"another voter":     {"other", "second", true, true},
		"only for speed":    {"server", "second", false, true},
	} {
		next := move{last.At.Add(time.Minute), row.to, row.process}
		if got := last.delays(next, row.gainsReach); got != row.delays {
			t.Errorf("%s: delayed is %t", name, got)
		}
	}
}

func TestChoiceHolds(t *testing.T) {
	for name, end := range map[string]func(*cluster){
		"until an election": func(c *cluster) { c.term++ },
		"until its release": func(c *cluster) { c.check(c.selector().Release(c.ctx)) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.leader = "b"
			c.check(c.selector().Choose(c.ctx, c.far))
			c.expectAttemptAfter(never)
			end(c)
			c.expectAttemptAfter(15 * time.Second)
		})
	}
}

func TestRefusedChoiceChangesNothing(t *testing.T) {
	late := httperr.With(http.StatusServiceUnavailable, errors.New("timeout"))
	for name, row := range map[string]struct {
		to, old peer.ID
		refuse  error
		status  int
	}{
		"a stranger":        {"x", "", nil, http.StatusNotFound},
		"an old voter":      {"b", "b", nil, http.StatusConflict},
		"an old leader":     {"b", "a", nil, http.StatusConflict},
		"a failed transfer": {"b", "", late, http.StatusServiceUnavailable},
	} {
		c := newCluster(t)
		c.old, c.refuse = row.old, row.refuse
		brief, cancel := context.WithTimeout(c.ctx, 5*reportPoll)
		refusal := c.selector().Choose(brief, row.to)
		cancel()
		chosen, err := c.selector().IsChosen(c.ctx)
		c.check(err)
		if httperr.Status(refusal) != row.status || c.leader != "a" || chosen {
			t.Errorf("%s: %v; leader %s, chosen %t", name, refusal, string(c.leader), chosen)
		}
	}
}
