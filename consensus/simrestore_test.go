package consensus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
	"github.com/underlay/underlay/test/testkit/sim"
)

// TestSimulatedRestore takes the disks of one peer, of several or of all back to earlier moments,
// at once or one after the other, while clients write. Afterwards
//
//   - all states are equal;
//   - a change is kept if a majority of the disks has it after each restore;
//   - a peer that held a change which the cluster has lost has reported that.
//
// UNDERLAY_SEED and UNDERLAY_FAULT are as in TestSimulation. A seed fixes which disks go back,
// their order and the pauses. The content of the images and the replaced peer can still vary.
func TestSimulatedRestore(t *testing.T) {
	first, count := testkit.Seeds(t, 8, 5000)
	var mu sync.Mutex
	var total restoreStats
	t.Run("seeds", func(t *testing.T) {
		eachSeed(t, first, count, func(t *testing.T, seed uint64) error {
			stats, err := simulateRestore(t, seed, (*restoreSim).run)
			mu.Lock()
			defer mu.Unlock()
			total.add(stats)
			return err
		})
	})
	t.Logf("%d schedules: %+v", count, total)
	// Few schedules lose a change, so TestTwoDisksGoBackWithoutTheThird forces that.
	lossless := total.Lost == 0 || total.Replaced == 0
	if count > 1 && (total.Kept == 0 || lossless && testkit.FaultMode()) {
		t.Error("the schedules are too tame")
	}
}

type restoreStats struct{ Kept, Lost, Replaced int }

func (s *restoreStats) add(o restoreStats) {
	s.Kept, s.Lost, s.Replaced = s.Kept+o.Kept, s.Lost+o.Lost, s.Replaced+o.Replaced
}

func simulateRestore(t *testing.T, seed uint64,
	script func(*restoreSim)) (stats restoreStats, err error) {
	var r *restoreSim
	synctest.Test(t, func(*testing.T) {
		if r, err = newRestoreSim(seed); err == nil {
			script(r)
			stats = r.finish()
		}
	})
	if err != nil {
		return stats, err
	}
	if err = errors.Join(r.faults...); err != nil {
		err = fmt.Errorf("seed %d: %w\n%s", seed, err, strings.Join(r.story, "\n"))
	}
	return stats, err
}

// restoreSim is a world whose disks go back in time. Each slot has one running peer. Like package
// peer, it replaces a peer that holds divergent entries by a new one.
type restoreSim struct {
	*world
	rng   *rand.Rand
	size  int // number of slots
	began time.Time

	mu       sync.Mutex
	story    []string
	slots    []*simPeer
	spares   []*simPeer
	acked    []ackedPin
	restores int
	stats    restoreStats
}

// ackedPin is an acknowledged change: pintest.Cid(n) is pinned.
type ackedPin struct {
	n           int
	index, term uint64
	by          *life // has applied it
	unsafe      bool  // a restore has left it on less than a majority of the disks
}

func newRestoreSim(seed uint64) (*restoreSim, error) {
	r := &restoreSim{rng: rand.New(rand.NewPCG(seed, 7)), size: simPeers(seed), began: time.Now()}
	var err error
	if r.world, err = newWorld(seed, r.size, simSabotage{}, func(o *Options) {
		o.Stabilization = time.Second
	}); err != nil {
		return nil, err
	}
	r.slots = r.peers
	for i := range 4 * r.size {
		disk, err := sim.NewDisk(simDir + "/" + stateDir)
		if err != nil {
			return nil, err
		}
		r.spares = append(r.spares, &simPeer{w: r.world, id: pintest.Peer(r.size + i), disk: disk,
			turn: make(chan struct{}, 1)})
	}
	r.peers = slices.Concat(r.slots, r.spares)
	r.slots = slices.Clone(r.slots)
	r.healNetwork()
	r.world.diverged = func(p *simPeer, err error) {
		r.tell("%s: %v", p.id.String()[40:], err)
		r.background.Go(func() { r.replace(p) })
	}
	return r, nil
}

func (r *restoreSim) tell(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.story = append(r.story, fmt.Sprintf("%7v ", time.Since(r.began).Round(time.Millisecond))+
		fmt.Sprintf(format, args...))
}

func (r *restoreSim) slot(i int) *simPeer {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.slots[i]
}

// run makes one to three restores, each from images that were taken before it.
func (r *restoreSim) run() {
	ctx, stop := context.WithCancel(authz.AsOperator(context.Background()))
	var writers sync.WaitGroup
	for i := range r.size {
		writers.Go(func() { r.write(ctx, i, rand.New(rand.NewPCG(r.seed, 5000+uint64(i)))) })
	}
	for range 1 + r.rng.IntN(3) {
		r.awaitHealth()
		images := r.takeImages()
		if r.rng.IntN(2) == 0 { // the cluster goes through more terms meanwhile
			for range 1 + r.rng.IntN(3) {
				r.handover(r.slot(r.rng.IntN(r.size)))
				r.pause(time.Second)
			}
		}
		r.goBack(images, r.rng.IntN(3) > 0)
		r.pause(3 * time.Second)
	}
	stop()
	writers.Wait()
}

func (r *restoreSim) pause(most time.Duration) {
	time.Sleep(time.Duration(r.rng.Int64N(int64(most))))
}

// image is the disk of a peer at an earlier moment.
type image struct {
	slot int
	of   *simPeer
	disk *sim.Disk
}

// takeImages copies the disks of some peers, at different moments.
func (r *restoreSim) takeImages() (images []image) {
	for _, i := range r.rng.Perm(r.size)[:1+r.rng.IntN(r.size)] {
		r.pause(time.Second)
		p := r.slot(i)
		p.mu.Lock()
		images = append(images, image{i, p, p.disk.Crash(r.rng, 100)})
		p.mu.Unlock()
		r.tell("image of %s", p.id.String()[40:])
	}
	return images
}

// goBack puts the images into the places of the disks: all at once, or one after the other.
func (r *restoreSim) goBack(images []image, atOnce bool) {
	for _, m := range images {
		rng := rand.New(rand.NewPCG(r.rng.Uint64(), 0)) // a skipped image must not change later draws
		if r.slot(m.slot) != m.of {
			continue // replaced since
		}
		m.of.crash(rng)
		m.of.mu.Lock()
		m.of.disk = m.disk
		m.of.mu.Unlock()
		r.tell("%s goes back", m.of.id.String()[40:])
		if !atOnce {
			r.countDisks()
			time.Sleep(2 * time.Second)
			r.startAgain(m.of)
			time.Sleep(time.Duration(rng.Int64N(int64(2 * time.Second))))
		}
	}
	if !atOnce {
		return
	}
	r.countDisks()
	time.Sleep(2 * time.Second) // nobody restores a disk faster
	for _, i := range r.rng.Perm(len(images)) {
		r.startAgain(images[i].of)
		r.tell("%s starts", images[i].of.id.String()[40:])
		if r.rng.IntN(2) == 0 {
			r.pause(4 * time.Second)
		}
	}
}

// countDisks finds the changes that less than a majority of the disks has now.
func (r *restoreSim) countDisks() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.restores++
	var ends []raft.Log
	for _, p := range r.slots {
		p.mu.Lock()
		ends = append(ends, p.disk.End())
		p.mu.Unlock()
	}
	for i := range r.acked {
		a, held := &r.acked[i], 0
		for _, end := range ends {
			if end.Index >= a.index && end.Term >= a.term {
				held++
			}
		}
		a.unsafe = a.unsafe || held <= r.size/2
	}
}

// write pins through the peer of a slot until ctx ends.
func (r *restoreSim) write(ctx context.Context, slot int, rng *rand.Rand) {
	for n := slot; ctx.Err() == nil; n += r.size {
		time.Sleep(time.Duration(20+rng.IntN(200)) * time.Millisecond)
		if l := r.slot(slot).up(); l != nil {
			r.pin(ctx, l, n)
		}
	}
}

// pin pins pintest.Cid(n) and records an acknowledgement.
func (r *restoreSim) pin(ctx context.Context, l *life, n int) bool {
	r.mu.Lock()
	before := r.restores
	r.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	done, err := l.Commit(ctx, CommitOptions{}, pinset.PinOp(pintest.Plain(n)))
	if err != nil || l.crashed.Load() {
		return false
	}
	term := l.raft.CurrentTerm()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.acked = append(r.acked, ackedPin{n: n, index: done.Index, term: term, by: l,
		unsafe: before != r.restores})
	return true
}

// replace lets the other peers replace one that holds divergent entries.
func (r *restoreSim) replace(p *simPeer) {
	r.mu.Lock()
	i := slices.Index(r.slots, p)
	if i < 0 || len(r.spares) == 0 {
		r.mu.Unlock()
		return
	}
	next := r.spares[0]
	r.spares = r.spares[1:]
	r.stats.Replaced++
	r.mu.Unlock()
	r.kill(p, rand.New(rand.NewPCG(r.seed, uint64(i))))
	for began := time.Now(); time.Since(began) < simRecovery; time.Sleep(100 * time.Millisecond) {
		l := r.leader()
		if l == nil || l == p {
			continue
		}
		ctx, cancel := context.WithTimeout(authz.AsOperator(context.Background()), 5*time.Second)
		life := l.up()
		err := ErrClosed
		if life != nil {
			err = errors.Join(life.AddPeer(ctx, next.id), life.RmPeer(ctx, p.id))
		}
		cancel()
		if err == nil {
			break
		}
	}
	r.tell("%s replaces %s", next.id.String()[40:], p.id.String()[40:])
	r.startAgain(next)
	r.mu.Lock()
	r.slots[i] = next
	r.mu.Unlock()
}

// awaitHealth waits until the peers of all slots have a vote and take changes.
func (r *restoreSim) awaitHealth() {
	began := time.Now()
	for i := 0; i < r.size; {
		p := r.slot(i)
		if time.Since(began) > 2*simRecovery {
			r.fault("peer %s has not recovered: %s", p.id, p.describe())
			return
		}
		l := p.up()
		if l == nil {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		if leader := r.leader(); leader != nil && leader.up() != nil &&
			!leader.up().RaftConfig.IsMember(p.id) {
			ctx, cancel := context.WithTimeout(authz.AsOperator(context.Background()), 5*time.Second)
			_ = leader.up().AddPeer(ctx, p.id) // as package peer does; the next round tries again
			cancel()
		}
		if l.RaftConfig.isVoter() && r.pin(authz.AsOperator(context.Background()), l, 1_000_000) {
			i++
			continue
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// finish compares the states, checks which changes are kept, and ends the world.
func (r *restoreSim) finish() restoreStats {
	r.awaitHealth()
	r.peers = r.slots
	if len(r.faults) == 0 {
		r.checkEqual()
	}
	if len(r.faults) == 0 {
		r.checkKept()
	}
	for _, p := range r.peers {
		p.stop(false)
	}
	r.background.Wait()
	r.net.Close()
	return r.stats
}

func (r *restoreSim) checkKept() {
	l := r.slots[0].up()
	for _, a := range r.acked {
		has, err := l.Local().Has(context.Background(), pintest.Cid(a.n))
		switch {
		case err != nil:
			r.fault("read pin %d: %w", a.n, err)
		case has:
			r.stats.Kept++
		case !a.unsafe:
			r.fault("pin %d is lost: entry %d, term %d", a.n, a.index, a.term)
		case slices.ContainsFunc(r.slots, func(p *simPeer) bool { return p.up() == a.by }):
			r.fault("peer %s has lost pin %d without a word", a.by.id, a.n)
		default:
			r.stats.Lost++
		}
	}
}
