package week

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// shape is a kind of cluster, with the faults that strike it. None has a configured admin token.
type shape struct {
	name    string
	peers   int
	copies  int // of each pin, or everyPeer
	tenants bool
	faults  []fault
	brief   bool // it runs outside fault mode too
	cold    bool // most packs are only in a bucket
}

const everyPeer = -1

func shapes() []shape {
	crashes := []fault{freeze, wipe, kill, losePacks}
	if testkit.FaultMode() {
		crashes = append(crashes, hangVolume, revertVolume, killNewHolder)
	}
	all := append(slices.Clip(crashes), shrinkDisks)
	return []shape{
		{"three peers", 3, everyPeer, false, crashes, true, false},
		{"five peers, two copies, small disks, tenants", 5, 2, true, all, true, false},
		{"four peers, two copies, small disks", 4, 2, false, all, false, false},
		{"three peers, two copies, cold packs", 3, 2, false, coldFaults(), false, true},
	}
}

// TestWeek strikes each shape once with each of its faults. In fault mode it goes on for half an
// hour in all, or for UNDERLAY_FAULT_TIME.
func TestWeek(t *testing.T) {
	length := faultTime(t) / time.Duration(len(shapes()))
	for _, s := range shapes() {
		if !s.brief && !testkit.FaultMode() {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			r := start(t, s)
			r.live(length)
			r.finish()
			switch {
			case s.copies == everyPeer, s.cold:
			case testkit.FaultMode(): // by now the index alone takes much of a small disk
				t.Run("shared blocks", func(t *testing.T) { start(t, s).shareBlocks() })
			default:
				r.shareBlocks()
			}
		})
	}
}

func faultTime(t *testing.T) time.Duration {
	if !testkit.FaultMode() {
		return 0
	}
	given := os.Getenv("UNDERLAY_FAULT_TIME")
	if given == "" {
		return 30 * time.Minute
	}
	length, err := time.ParseDuration(given)
	if err != nil {
		t.Fatalf("UNDERLAY_FAULT_TIME: %v", err)
	}
	return length
}

// run is the week of one cluster.
type run struct {
	shape
	t       *testing.T
	seed    uint64
	ctx     context.Context // ends at the first violation
	cancel  context.CancelFunc
	cluster *itest.Cluster   // only the operator may use it while workers run
	bucket  *storetest.Store // for cold packs
	journal *journal
	pace    time.Duration // the mean pause of a worker between two steps

	administrator, anonymous []peer
	operator                 caller
	workers                  []*worker

	working   sync.RWMutex // each step of a worker holds it for reading
	stepsMade atomic.Int64
	down      atomic.Int64 // the index of the peer that is dead or frozen, or anyPeer
	rush      atomic.Bool  // the workers make no pauses
	shrunk    atomic.Bool  // some disk has been small
	sizes     sync.Map     // of DAGs, by CID

	hung atomic.Pointer[string] // the name of the peer with a hung volume, until it is back
}

const workers = 4

// start starts a cluster, and creates the accounts.
func start(t *testing.T, s shape) *run {
	r := &run{shape: s, t: t, seed: testkit.Seed(t), pace: 500 * time.Millisecond}
	if testkit.FaultMode() {
		r.pace = 50 * time.Millisecond
	}
	r.ctx, r.cancel = context.WithCancel(t.Context())
	r.down.Store(anyPeer)
	settings := fmt.Sprintf("cluster: {replication_min: %d, replication_max: %[1]d}\n", s.copies)
	args := []string{"--peers", strconv.Itoa(s.peers), "--dir", t.ArtifactDir()}
	if s.cold {
		r.startCold(settings, args)
	} else {
		r.cluster = itest.Start(t, append(args, "--config", testkit.TempFile(t, "s.yaml", settings))...)
	}
	r.journal = newJournal()
	t.Cleanup(func() {
		t.Log(r.journal.summary())
		r.must(r.journal.save(filepath.Join(t.ArtifactDir(), "journal.txt")))
	})

	_, token, err := r.cluster.Peers[0].MakeToken("root", `"admin"`)
	r.must(err)
	r.cluster.As(token)
	r.administrator, err = r.connect(token, api.S3Key{})
	r.must(err)
	r.anonymous, err = r.connect("", api.S3Key{})
	r.must(err)
	r.operator = caller{r.newWorker(operator, 0), r.administrator}
	var key api.S3Key
	r.operator.insist("create-s3-key operator", func(p peer) (err error) {
		key, err = p.api.CreateS3Key(p.ctx,
			api.S3KeyRequest{GrantRequest: api.GrantRequest{Kind: api.OnIPFS}})
		return err
	})
	r.operator.clients, err = r.connect(token, key)
	r.must(err)
	r.operator.insist(fmt.Sprint("tenants ", s.tenants), func(p peer) error {
		return errorOf(p.api.SetTenants(p.ctx, s.tenants))
	})
	for n := range uint64(workers) {
		r.workers = append(r.workers, r.newWorker(fmt.Sprint("w", n+1), n+1))
	}
	r.eachWorker(func(w *worker) {
		w.accounts = []*account{w.openAccount(w.name + "a"), w.openAccount(w.name + "b")}
	})
	return r
}

func (r *run) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// eachWorker runs f in all workers at once.
func (r *run) eachWorker(f func(*worker)) {
	var all sync.WaitGroup
	for _, w := range r.workers {
		all.Go(func() { f(w) })
	}
	all.Wait()
	r.operator.quitIfFailed()
}

// live lets the workers work while the faults strike in turn: each once, and then until length has
// passed.
func (r *run) live(length time.Duration) {
	var all sync.WaitGroup
	defer all.Wait()
	working, stop := context.WithCancel(r.ctx)
	defer stop()
	defer func() {
		if r.t.Failed() { // the harness may have ended the test with a peer down
			r.cancel()
		}
	}()
	for _, w := range r.workers {
		all.Go(func() { w.work(working) })
	}
	r.awaitSteps(50)
	for n := 0; n < len(r.faults) || time.Since(r.journal.began) < length; n++ {
		r.faults[n%len(r.faults)](r)
		r.awaitWhole()
		r.awaitSteps(25)
	}
}

// awaitSteps waits until the workers have made n more steps.
func (r *run) awaitSteps(n int64) {
	want := r.stepsMade.Load() + n
	r.operator.until("the workers go on", func() error {
		if made := r.stepsMade.Load(); made < want {
			return fmt.Errorf("%d steps, want %d", made, want)
		}
		return nil
	})
}

// finish checks everything through every peer, removes everything, and checks that nothing is left.
func (r *run) finish() {
	r.operator.quitIfFailed()
	r.operator.insist("collect all peers", collectAll)
	r.awaitWhole()
	r.eachWorker(func(w *worker) {
		for _, a := range w.accounts {
			w.throughEachPeer(func() { a.check(math.MaxInt) })
		}
	})
	r.checkClaims()
	for _, row := range features() {
		if row.list != nil {
			want, _ := query(r.operator, "list "+row.name, row.list)
			r.expectEverywhere("the list of "+row.name+" is the same on all peers", want, row.list)
		}
	}
	r.eachWorker(func(w *worker) {
		for _, a := range w.accounts {
			for _, f := range a.features {
				f.clear()
			}
			a.check(0)
		}
	})
	for _, row := range features() {
		if row.list != nil {
			r.expectEverywhere("the list of "+row.name+" is empty at the end", nil, row.list)
		}
	}
	r.awaitNoBlocks()
}

func (r *run) expectEverywhere(what string, want []string, list func(peer) ([]string, error)) {
	r.operator.throughEachPeer(func() { expect(r.operator, what, want, list) })
}

// checkClaims checks that the pinset has exactly the claims of the model.
func (r *run) checkClaims() {
	want := make(map[string]int)
	for _, w := range r.workers {
		for _, a := range w.accounts {
			for cid, owners := range a.claims() {
				want[cid] += len(owners)
			}
		}
	}
	pinned, _ := query(r.operator, "the pinset", pinnedCIDs)
	for _, cid := range pinned {
		if _, ok := want[cid]; !ok {
			want[cid] = 0
		}
	}
	for _, cid := range sorted(want) {
		claims, through := query(r.operator, "claims on "+cid, claimsOn(cid))
		if len(claims) != want[cid] {
			r.operator.failf("claims on %s: want %d, but %s shows %d: %+v", cid, want[cid], through,
				len(claims), claims)
		}
	}
}
