package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/raftguard"
	"github.com/underlay/underlay/test/testkit/pintest"
	"github.com/underlay/underlay/test/testkit/sim"
)

// simDir is the state directory of a simulated peer.
const simDir = "peer"

// simSabotage breaks one thing deliberately, to show that the checks notice.
type simSabotage struct {
	staleReads  bool // reads skip the barrier
	freshRetry  bool // clients repeat a call of unknown outcome as a new one
	lyingDisks  bool // a power cut loses acknowledged log entries
	extraEntry  bool // one peer applies an entry that is not in the log
	lostChanges bool // one peer's consumer misses changes
}

// world is one simulated cluster with its clients, inside a synctest bubble.
type world struct {
	seed  uint64
	broke simSabotage
	opts  Options
	net   *sim.Network
	peers []*simPeer
	hist  *history
	// diverged is called for a peer that holds divergent entries. nil: that is a fault.
	diverged func(*simPeer, error)
	// mayStall lets a peer stop because a snapshot ends among its uncommitted entries. The daemon
	// would then rejoin as a new member. Only the short logs of a simulation make that likely.
	mayStall bool

	background sync.WaitGroup // lives that are ending, faults, clients

	mu      sync.Mutex
	faults  []error
	leaders map[uint64]peer.ID // by term
	stats   simStats
}

// simStats counts the events of a simulation.
type simStats struct {
	Acked, Unknown, Refused, Reads, Conflicts     int
	Crashes, Restarts, Terms, Restores, Handovers int
	PartitionFaults, LossFaults, SlowFaults       int
	HangFaults, Stalls                            int
	// The longest time from the last fault to a healthy cluster.
	Recovery time.Duration
	Virtual  time.Duration
}

func (s *simStats) add(o simStats) {
	s.Acked += o.Acked
	s.Unknown += o.Unknown
	s.Refused += o.Refused
	s.Reads += o.Reads
	s.Conflicts += o.Conflicts
	s.Crashes += o.Crashes
	s.Restarts += o.Restarts
	s.Terms += o.Terms
	s.Restores += o.Restores
	s.Handovers += o.Handovers
	s.PartitionFaults += o.PartitionFaults
	s.LossFaults += o.LossFaults
	s.SlowFaults += o.SlowFaults
	s.HangFaults += o.HangFaults
	s.Stalls += o.Stalls
	s.Recovery = max(s.Recovery, o.Recovery)
	s.Virtual += o.Virtual
}

// simPeer is one peer across all its restarts.
type simPeer struct {
	w  *world
	id peer.ID
	// turn is held by the goroutine that starts or ends a life. A mutex would not do, because the
	// virtual clock stops while a goroutine waits for one.
	turn chan struct{}

	mu   sync.Mutex
	disk *sim.Disk
	life *life  // nil while down
	dead bool   // it never starts again
	vote uint64 // last seen by the monitor
}

// life is a peer from its start to its end.
type life struct {
	*Consensus
	host    *sim.Host
	crashed atomic.Bool // its reports no longer count
	applied uint64      // last seen by the monitor
	mirror  *mirror
}

func (w *world) fault(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.faults = append(w.faults, fmt.Errorf(format, args...))
}

func (w *world) count(f func(*simStats)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.stats)
}

// newWorld makes a cluster of n peers and starts it. The seed determines its options, and tune may
// change them.
func newWorld(seed uint64, n int, broke simSabotage, tune func(*Options)) (*world, error) {
	w, err := newPeers(seed, n, broke, tune)
	if err != nil {
		return nil, err
	}
	return w, w.peers[0].up().Bootstrap(w.ids())
}

// newPeers makes n peers without a cluster and starts them.
func newPeers(seed uint64, n int, broke simSabotage, tune func(*Options)) (*world, error) {
	rng := rand.New(rand.NewPCG(seed, 1))
	level := slog.LevelError + 4
	if os.Getenv("TEST_LOG") != "" {
		level = slog.LevelDebug
	}
	w := &world{
		seed: seed, broke: broke, leaders: make(map[uint64]peer.ID), hist: &history{},
		net: sim.NewNetwork(rand.New(rand.NewPCG(seed, 2))),
		opts: Options{
			Dir: simDir, CacheBytes: 32 << 20, Stabilization: 10 * time.Second,
			Logger:           slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level})),
			Heartbeat:        time.Duration(150+rng.IntN(350)) * time.Millisecond,
			CommitTimeout:    time.Duration(1500+rng.IntN(4000)) * time.Millisecond,
			BatchOps:         1 + rng.IntN(16),
			InFlight:         1 + rng.IntN(4),
			SnapshotEntries:  uint64(2 + rng.IntN(30)),
			TrailingEntries:  uint64(1 + rng.IntN(8)),
			SnapshotInterval: time.Duration(100+rng.IntN(900)) * time.Millisecond,
			freeBytes:        func(string) (int64, error) { return 1 << 40, nil },
		},
	}
	if tune != nil {
		tune(&w.opts)
	}
	// The weight lets TrailingEntries small entries stay, and few more for a lagging member.
	w.opts.snapshotWeight = cmp.Or(w.opts.snapshotWeight,
		2*minEntryWeight*int64(w.opts.TrailingEntries))
	for i := range n {
		disk, err := sim.NewDisk(simDir + "/" + stateDir)
		if err != nil {
			return nil, err
		}
		w.peers = append(w.peers, &simPeer{w: w, id: pintest.Peer(i), disk: disk,
			turn: make(chan struct{}, 1)})
	}
	w.healNetwork()
	for _, p := range w.peers {
		if err := p.start(); err != nil {
			return nil, err
		}
	}
	return w, nil
}

func (w *world) ids() []peer.ID {
	var ids []peer.ID
	for _, p := range w.peers {
		ids = append(ids, p.id)
	}
	return ids
}

// healNetwork ends all faults of the network.
func (w *world) healNetwork() {
	for _, a := range w.peers {
		for _, b := range w.peers {
			w.net.SetLink(a.id, b.id, sim.Link{Delay: time.Millisecond, Jitter: 2 * time.Millisecond})
		}
	}
}

// up returns the peer's life, nil if it is down.
func (p *simPeer) up() *life {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.life
}

func (p *simPeer) isDead() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dead
}

// start starts the peer if it is down and not dead.
func (p *simPeer) start() error {
	p.turn <- struct{}{}
	defer func() { <-p.turn }()
	if p.up() != nil || p.isDead() {
		return nil
	}
	l := &life{host: p.w.net.Host(p.id), mirror: newMirror()}
	o := p.w.opts
	o.Host = l.host
	o.Logger = o.Logger.With("peer", p.id.String()[40:])
	o.Fatal = func(err error) {
		switch {
		case l.crashed.Load():
		case errors.Is(err, raftguard.ErrUncommitted) && p.w.mayStall:
			p.w.count(func(s *simStats) { s.Stalls = 1 })
		case errors.Is(err, ErrDiverged) && p.w.diverged != nil:
			p.w.diverged(p, err)
		default:
			p.w.fault("peer %s: fatal: %w", p.id, err)
		}
	}
	o, err := o.withDefaults()
	if err != nil {
		return err
	}
	p.mu.Lock()
	disk := p.disk
	p.mu.Unlock()
	l.Consensus, err = open(o, storage{
		fs:            disk.Files(),
		renew:         func(string, *slog.Logger) error { return nil },
		openLog:       func(Options, func() bool) (logStore, error) { return disk.Log(), nil },
		openSnapshots: func(Options) (raft.SnapshotStore, error) { return disk.Snapshots(), nil },
	})
	if err != nil {
		return fmt.Errorf("peer %s: %w", p.id, errors.Join(err, l.host.Close()))
	}
	p.watchElections(l)
	p.w.background.Go(func() { l.follow(p.w) })
	p.mu.Lock()
	defer p.mu.Unlock()
	p.life = l
	return nil
}

// watchElections records the winners of elections. raft calls the filter in its own goroutine at
// the moment of the change, so the term is the right one.
func (p *simPeer) watchElections(l *life) {
	l.raft.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if state, ok := o.Data.(raft.RaftState); !ok || state != raft.Leader || l.crashed.Load() {
			return false
		}
		term := o.Raft.CurrentTerm()
		p.w.mu.Lock()
		other, taken := p.w.leaders[term]
		p.w.leaders[term] = p.id
		p.w.mu.Unlock()
		if taken {
			p.w.fault("term %d was won by %s and by %s", term, other, p.id)
		}
		return false
	}))
}

// crash ends the life at once. Either the machine loses power, or only the process dies. In the
// second case the others see their connections break.
func (p *simPeer) crash(rng *rand.Rand) {
	p.turn <- struct{}{}
	defer func() { <-p.turn }()
	l := p.up()
	if l == nil {
		return
	}
	l.crashed.Store(true)
	keep := 100 // percent of unsynced data: the death of a process loses none
	if rng.IntN(2) == 0 {
		l.host.Vanish()
		keep = []int{0, 0, 50, 100}[rng.IntN(4)]
	} else if err := l.host.Close(); err != nil {
		p.w.fault("close host: %w", err)
	}
	p.mu.Lock()
	p.disk = p.disk.Crash(rng, keep)
	if p.w.broke.lyingDisks {
		p.disk.DropLastEntries(3)
	}
	p.life = nil
	p.mu.Unlock()
	p.w.count(func(s *simStats) { s.Crashes++ })
	// The rest of this life sees neither the network nor the new disk.
	p.w.background.Go(func() { _ = l.Close() })
}

// stop ends the life in an orderly way, as a restart does.
func (p *simPeer) stop(handover bool) {
	p.turn <- struct{}{}
	defer func() { <-p.turn }()
	l := p.up()
	if l == nil {
		return
	}
	p.disk.Thaw() // a process ends only when its writes do
	if handover {
		ctx, cancel := context.WithTimeout(authz.AsOperator(context.Background()), time.Second)
		if l.Leadership.Handover(ctx) == nil { // it may fail: the network is bad
			p.w.count(func(s *simStats) { s.Handovers++ })
		}
		cancel()
	}
	if err := errors.Join(l.Close(), l.host.Close()); err != nil {
		p.w.fault("peer %s: %w", p.id, err)
	}
	p.mu.Lock()
	p.life = nil
	p.mu.Unlock()
	p.w.count(func(s *simStats) { s.Restarts++ })
}

// leader returns the peer that leads the latest term, nil if none does.
func (w *world) leader() *simPeer {
	var best *simPeer
	var term uint64
	for _, p := range w.peers {
		if l := p.up(); l != nil && l.raft.State() == raft.Leader && l.raft.CurrentTerm() >= term {
			best, term = p, l.raft.CurrentTerm()
		}
	}
	return best
}

// lastVote returns the latest term in which the peer has voted.
func (p *simPeer) lastVote() uint64 {
	p.mu.Lock()
	disk := p.disk
	p.mu.Unlock()
	term, err := disk.Log().GetUint64([]byte("LastVoteTerm"))
	if err != nil {
		p.w.fault("peer %s: %w", p.id, err)
	}
	return term
}

// monitor checks until ctx ends that indexes and votes never go back.
func (w *world) monitor(ctx context.Context) {
	t := time.NewTicker(20 * time.Millisecond)
	defer t.Stop()
	for ctx.Err() == nil {
		for _, p := range w.peers {
			l := p.up()
			if l == nil {
				continue
			}
			applied, vote := l.Applied(), p.lastVote()
			if l.crashed.Load() {
				continue // its later progress is on no disk
			}
			if applied < l.applied {
				w.fault("peer %s: applied index went from %d to %d", p.id, l.applied, applied)
			}
			// A vote is durable before it is given, so no crash undoes it.
			if vote < p.vote {
				w.fault("peer %s: the term of its last vote went from %d to %d", p.id, p.vote, vote)
			}
			l.applied, p.vote = applied, vote
		}
		select {
		case <-t.C:
		case <-ctx.Done():
		}
	}
}
