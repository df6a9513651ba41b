package moves

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/jobs"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/ipfs/kuborepo"
)

// workers is the number of files or requests at a time.
const workers = 8

// run is one attempt at a move.
type run struct {
	*Moves
	id       string
	request  request
	dry      bool
	resumed  bool // an earlier attempt had begun
	anywhere bool
	patience time.Duration
	web      *http.Client
	work     *errgroup.Group // during withWorkers
	repo     *kuborepo.Repo  // nil unless the source is a kubo repository
	rounds   *rounds         // nil if the move stores no blocks

	oversized bool     // the repository has a block that is too large
	dryBlocks sync.Map // a dry run keeps a dryBlock for each new block here, by hash
	shards    shards
	storing   singleflight.Group // by the hash of a block

	failedWrites atomic.Int32 // of an export, since the last successful one

	listing   sync.Mutex
	unclaimed map[cid.Cid]bool // the roots that resources keep without a claim; nil until needed

	problems *jobs.Problems // during Work

	mu       sync.Mutex
	record   move
	deferred []func(context.Context) error // steps that run after the whole source is read

	pinning   sync.Mutex
	batch     []api.Pin
	batchSize int // in bytes
	flushed   time.Time
	expired   int              // pins that were skipped
	seen      map[api.Cid]bool // true if seen as a recursive pin
	fetching  map[api.Cid]bool // like seen, for the pins that gateways may be asked for
	pending   []api.Cid        // committed pins
	awaited   map[api.Cid]bool // all pins that have been in pending
}

func newRun(m *Moves, of move) *run {
	resumed := of.State != wire.MoveWaiting
	of.State = wire.MoveReading
	of.progress = progress{}
	r := &run{Moves: m, id: of.ID, request: of.Request, dry: of.DryRun, anywhere: of.Anywhere,
		record: of, resumed: resumed, flushed: time.Now(), seen: make(map[api.Cid]bool),
		awaited: make(map[api.Cid]bool), fetching: make(map[api.Cid]bool)}
	r.patience, _ = parsePatience(of.Request.Patience) // Start has checked it
	r.web = r.newClient()
	return r
}

// Work implements jobs.Attempt. Problems with individual items are not errors.
func (r *run) Work(ctx context.Context, problems *jobs.Problems) error {
	ctx = r.record.asStarter(ctx)
	defer r.web.CloseIdleConnections()
	r.problems = problems
	for _, node := range r.request.Nodes {
		if err := r.addNode(ctx, node); err != nil {
			return err
		}
	}
	switch r.request.Kind {
	case wire.MoveExport:
		return r.export(ctx)
	case wire.MoveRepo:
		return r.adoptRepo(ctx)
	case wire.MoveCluster:
		return r.adopt(ctx, r.readCluster)
	case wire.MoveService:
		return r.adopt(ctx, r.readService)
	case wire.MoveFile:
		return r.adopt(ctx, r.readFile)
	default:
		return r.adopt(ctx, r.readFolder)
	}
}

// adopt pins the content of a source, and waits until its holders have it.
func (r *run) adopt(ctx context.Context, source func(context.Context) error) error {
	if !r.dry {
		r.rounds = &rounds{life: ctx}
		defer r.rounds.end()
	}
	if err := r.pinAll(ctx, source); err != nil {
		r.advise(err)
		return err
	}
	if err := r.foreseeRoom(ctx); err != nil {
		return err
	}
	return r.awaitHolders(ctx)
}

// advise notes the usual remedies for a server's error.
func (r *run) advise(err error) {
	status := httperr.Status(err)
	if status == 0 || transient(err) || !isWeb(r.request.From) || r.request.Token != "" {
		return
	}
	if hasUser(r.request.From) && status == http.StatusUnauthorized {
		r.note("the server has refused the user and password in the URL")
		return
	}
	r.note("IPFS Cluster has its REST API on port 9094; a pinning service needs its token in " +
		"UNDERLAY_SOURCE_TOKEN, or --kind service")
}

// pinAll reads a source and commits its pins, even if reading fails midway.
func (r *run) pinAll(ctx context.Context, source func(context.Context) error) error {
	readErr := r.readSource(ctx, source)
	if r.expired > 0 {
		r.note("skipped %s that had expired", human.Plural(r.expired, "pin"))
	}
	flushErr := r.flush(ctx)
	catchUpErr := r.catchUp(ctx)
	return cmp.Or(readErr, flushErr, catchUpErr)
}

// readSource reads a source, and then runs the steps that it has deferred.
func (r *run) readSource(ctx context.Context, source func(context.Context) error) error {
	if err := r.withWorkers(ctx, source); err != nil {
		return err
	}
	if len(r.deferred) == 0 && r.rounds != nil && r.rounds.current == nil { // no file was read
		return nil
	}
	return r.inRound(ctx, func(ctx context.Context) error { // the lender may have the blocks
		for _, step := range r.deferred {
			if err := step(ctx); err != nil {
				return err
			}
		}
		return r.checkStrays(ctx)
	})
}

// catchUp waits until this peer has applied all commits, those of the move included.
func (r *run) catchUp(ctx context.Context) error {
	return r.retry(ctx, func() error { return r.o.State.Barrier(ctx) })
}

// withWorkers calls f, and waits for the work that it has started in r.work.
func (r *run) withWorkers(ctx context.Context, f func(context.Context) error) error {
	r.work, ctx = errgroup.WithContext(ctx)
	r.work.SetLimit(workers + 1)
	r.work.Go(func() error { return f(ctx) })
	return r.work.Wait()
}

// afterwards defers a step until the whole source is read.
func (r *run) afterwards(step func(context.Context) error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.deferred = append(r.deferred, step)
}
