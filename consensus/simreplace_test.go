package consensus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit/pintest"
	"github.com/underlay/underlay/test/testkit/sim"
)

var (
	errSimRuns  = errors.New("the machine runs")
	errSimCloud = errors.New("the cloud does not answer")
)

// simCloud knows the state of all machines. Records of peers are "SLOT MACHINE".
type simCloud struct {
	mu        sync.Mutex
	gone      map[string]bool
	silent    bool
	lies      bool // it reports every machine as gone
	callCount int
}

func (c *simCloud) tune(o *Options) {
	o.Stabilization = 2 * time.Second
	o.Profile = func(r pinset.MemberRecord) Profile {
		slot, _, _ := strings.Cut(string(r.Record), " ")
		return Profile{Slot: slot}
	}
	o.Replaced = func(silent, fresh pinset.MemberRecord, _ []pinset.MemberRecord) bool {
		_, machine, _ := strings.Cut(string(silent.Record), " ")
		return strings.HasSuffix(string(fresh.Record), " "+machine)
	}
	o.CheckGone = func(_ context.Context, r pinset.MemberRecord) error { return c.checkGone(r) }
}

func (c *simCloud) checkGone(r pinset.MemberRecord) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.callCount++
	_, machine, _ := strings.Cut(string(r.Record), " ")
	switch {
	case c.lies:
		return nil
	case c.silent:
		return errSimCloud
	case !c.gone[machine]:
		return fmt.Errorf("%s: %w", machine, errSimRuns)
	}
	return nil
}

func (c *simCloud) set(f func(*simCloud)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f(c)
}

func (c *simCloud) calls() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.callCount
}

func (c *simCloud) isGone(machine string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.gone[machine]
}

// replacement is a world in which a new peer joins in the slot of a silent one.
type replacement struct {
	*world
	cloud    *simCloud
	old, new *simPeer
}

// Machines of the old peer and of the new one.
const (
	oldMachine = "m-old"
	newMachine = "m-new"
)

// newReplacement makes a cluster of n peers, each in its own slot, and one more peer outside the
// cluster, in the slot of the last one.
func newReplacement(seed uint64, n int) (*replacement, error) {
	r := &replacement{cloud: &simCloud{gone: make(map[string]bool)}}
	var err error
	if r.world, err = newWorld(seed, n, simSabotage{}, r.cloud.tune); err != nil {
		return nil, err
	}
	disk, err := sim.NewDisk(simDir + "/" + stateDir)
	if err != nil {
		return nil, err
	}
	r.old = r.peers[n-1]
	r.new = &simPeer{w: r.world, id: pintest.Peer(n), disk: disk, turn: make(chan struct{}, 1)}
	r.peers = append(r.peers, r.new)
	r.healNetwork()
	var records []pinset.Op
	for i, p := range r.peers[:n] {
		records = append(records, pinset.SetMemberOp(p.id, fmt.Appendf(nil, "s%d m%d", i, i)))
	}
	records[n-1] = pinset.SetMemberOp(r.old.id, fmt.Appendf(nil, "s%d %s", n-1, oldMachine))
	return r, errors.Join(r.new.start(), r.commit(records...))
}

// commit commits operations through any running peer of the cluster.
func (r *replacement) commit(ops ...pinset.Op) error {
	ctx, cancel := context.WithTimeout(authz.AsOperator(context.Background()), simRecovery)
	defer cancel()
	return r.try(ctx, func(l *life) error {
		_, err := l.Commit(ctx, CommitOptions{}, ops...)
		return err
	})
}

// try calls one peer after the other until one succeeds or ctx ends.
func (r *replacement) try(ctx context.Context, f func(*life) error) error {
	err := ctx.Err()
	for i := 0; ctx.Err() == nil; i++ {
		p := r.peers[i%len(r.peers)]
		if l := p.up(); l != nil && p != r.new {
			if err = f(l); err == nil {
				return nil
			}
		}
		time.Sleep(50 * time.Millisecond)
	}
	return err
}

// join makes the new peer a member without a vote.
func (r *replacement) join(ctx context.Context) error {
	return r.joinAs(ctx, fmt.Sprintf("s%d %s", len(r.peers)-2, newMachine))
}

// joinAs is join with a record. It does as package peer: first the record, then the membership.
func (r *replacement) joinAs(ctx context.Context, name string) error {
	record := []byte(name)
	return r.try(ctx, func(l *life) error {
		if _, err := l.Commit(ctx, CommitOptions{}, pinset.SetMemberOp(r.new.id, record)); err != nil {
			return err
		}
		return l.AddPeer(ctx, r.new.id)
	})
}

// observe starts to watch. end stops that.
func (r *replacement) observe() (end func()) {
	ctx, cancel := context.WithCancel(authz.AsOperator(context.Background()))
	var watching sync.WaitGroup
	watching.Go(func() { r.watch(ctx) })
	return func() {
		cancel()
		watching.Wait()
	}
}

// watch checks every peer's configuration until ctx ends. A slot has at most one voter, and the old
// member stays until its machine is gone.
func (r *replacement) watch(ctx context.Context) {
	t := time.NewTicker(10 * time.Millisecond)
	defer t.Stop()
	for ctx.Err() == nil {
		for _, p := range r.peers {
			if l := p.up(); l != nil {
				r.checkConfiguration(l)
			}
		}
		select {
		case <-t.C:
		case <-ctx.Done():
		}
	}
}

func (r *replacement) checkConfiguration(l *life) {
	servers := l.RaftConfig.servers()
	if l.crashed.Load() || len(servers) == 0 {
		return
	}
	voters, old, both := 0, false, 0
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			voters++
		}
		isOld := string(s.ID) == r.old.id.String()
		old = old || isOld
		if s.Suffrage == raft.Voter && (isOld || string(s.ID) == r.new.id.String()) {
			both++
		}
	}
	switch {
	case both > 1:
		r.fault("peer %s: two voters of one slot in %v", l.id, servers)
	case !old && !r.cloud.isGone(oldMachine):
		r.fault("peer %s: a member whose machine is not gone is removed: %v", l.id, servers)
	case voters < len(r.peers)-2:
		r.fault("peer %s: %d voters are left in %v", l.id, voters, servers)
	}
}

// kill ends a peer for good, with its disk.
func (w *world) kill(p *simPeer, rng *rand.Rand) {
	p.mu.Lock()
	p.dead = true
	p.mu.Unlock()
	p.crash(rng)
}

// bury excludes the dead peers from the final checks.
func (w *world) bury() {
	w.peers = slices.DeleteFunc(w.peers, func(p *simPeer) bool { return p.dead })
}

// awaitVoters waits until all running peers agree that exactly these peers are members and voters.
func (r *replacement) awaitVoters(want ...*simPeer) error {
	var ids []peer.ID
	for _, p := range want {
		ids = append(ids, p.id)
	}
	began := time.Now()
	for {
		err := r.checkVoters(ids)
		if err == nil || time.Since(began) > simRecovery {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (r *replacement) checkVoters(want []peer.ID) error {
	for _, p := range r.peers {
		if l := p.up(); l != nil && !sameIDs(l.RaftConfig.Voters(), want) {
			return fmt.Errorf("voters of %s are %v, want %v; waiting: %v", p.id, l.RaftConfig.Voters(), want,
				l.Status().Waiting)
		}
	}
	return nil
}
