package moves

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/jobs"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/kuborepo"
	"github.com/underlay/underlay/peer/pins"
)

// workers is the number of files or requests that a move processes concurrently.
const workers = 8

// run is one attempt at a move.
type run struct {
	*Moves
	id           string
	request      request
	dry          bool
	resumed      bool // an earlier attempt at this move had begun
	dialAnywhere bool
	stallTimeout time.Duration
	web          *http.Client
	group        *errgroup.Group // the worker group; valid while withWorkers runs
	repo         *kuborepo.Repo  // nil unless the source is a kubo repository
	rounds       *rounds         // nil if the move stores no blocks

	oversized  bool     // the repository has a block that is too large
	dryBlocks  sync.Map // in a dry run, maps the hash of each new block to its dryBlock
	shards     shards
	storeGroup singleflight.Group // merges concurrent stores of a block, keyed by its hash

	failedWrites atomic.Int32 // the number of consecutive failed file writes of an export

	unclaimedMu sync.Mutex
	// unclaimed caches the roots that are kept without a claim, such as file trees. It is nil until
	// first needed.
	unclaimed map[cid.Cid]bool

	problems *jobs.Problems // the file of problems; set when Work begins

	mu       sync.Mutex
	record   move
	deferred []roundStep // steps that run after the whole source is read

	pinMu     sync.Mutex
	batch     []clusterapi.Pin
	batchSize int // the encoded bytes of the pins in the batch
	lastFlush time.Time
	// the number of pins that were skipped because they had expired
	expired     int
	seen        map[clusterapi.Cid]bool // the pins that this run has handled; true for a recursive pin
	downloading map[clusterapi.Cid]bool // the CIDs to download from gateways; true for a recursive pin
	pending     []clusterapi.Cid        // the committed pins whose holders the move still waits for
	// all pins ever added to the field pending, to avoid duplicates
	awaited map[clusterapi.Cid]bool
}

func newRun(m *Moves, of move) *run {
	resumed := of.State != api.MoveWaiting
	of.State = api.MoveReading
	of.progress = progress{}
	r := &run{Moves: m, id: of.ID, request: of.Request, dry: of.DryRun, dialAnywhere: of.DialAnywhere,
		record: of, resumed: resumed, lastFlush: time.Now(), seen: make(map[clusterapi.Cid]bool),
		awaited: make(map[clusterapi.Cid]bool), downloading: make(map[clusterapi.Cid]bool)}
	// Parsing cannot fail, because Start has validated the stall timeout.
	r.stallTimeout, _ = parseStallTimeout(of.Request.StallTimeout)
	r.web = r.newClient()
	return r
}

// Run implements jobs.Attempt. Problems with individual items are not errors.
func (r *run) Run(ctx context.Context, problems *jobs.Problems) (err error) {
	defer func() { err = disk.NameUser(err) }()
	ctx = r.record.asInitiator(ctx)
	defer r.web.CloseIdleConnections()
	r.problems = problems
	for _, node := range r.request.Nodes {
		if err := r.addNode(ctx, node); err != nil {
			return err
		}
	}
	switch r.request.Kind {
	case api.MoveExport:
		return r.export(ctx)
	case api.MoveRepo:
		return r.adoptRepo(ctx)
	case api.MoveCluster:
		return r.adoptListed(ctx, r.readCluster)
	case api.MoveService:
		return r.adoptListed(ctx, r.readService)
	case api.MoveFile:
		return r.adopt(ctx, r.readFile)
	default:
		return r.adopt(ctx, r.readFolder)
	}
}

// adopt pins the content of a source, and waits until its holders have it.
func (r *run) adopt(ctx context.Context, source func(context.Context) error) error {
	if !r.dry {
		r.rounds = &rounds{ctx: ctx}
		defer r.rounds.end()
	}
	if err := r.pinAll(ctx, source); err != nil {
		r.noteRemedy(err)
		return err
	}
	if err := r.predictNoSpace(ctx); err != nil {
		return err
	}
	return r.awaitHolders(ctx)
}

// adoptListed is adopt for a source whose clients may look for its pins in a pinning service.
func (r *run) adoptListed(ctx context.Context, source func(context.Context) error) error {
	err := r.adopt(ctx, source)
	if err == nil && !r.o.ServiceListsAll {
		r.note("this cluster's pinning service does not list adopted pins; if clients look for them " +
			"there, set psa.all_pins")
	}
	return err
}

// noteRemedy adds a note with the likely remedy for an HTTP error from the source.
func (r *run) noteRemedy(err error) {
	status := httperr.Status(err)
	if status == 0 || isTransient(err) || !isWeb(r.request.From) || r.request.Token != "" {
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
	flushErr := r.flush(ctx, pins.Write{})
	catchUpErr := r.catchUp(ctx)
	return cmp.Or(readErr, flushErr, catchUpErr)
}

// readSource reads a source, and then runs the steps that it has deferred.
func (r *run) readSource(ctx context.Context, source func(context.Context) error) error {
	if err := r.withWorkers(ctx, source); err != nil {
		return err
	}
	// If no round has begun and no step is deferred, no CAR file was read, so nothing is left to do.
	if len(r.deferred) == 0 && r.rounds != nil && r.rounds.current == nil {
		return nil
	}
	// The deferred steps run in a round, because their blocks may be on the round's spill target.
	return r.inRound(ctx, func(ctx context.Context, d *round) error {
		for _, step := range r.deferred {
			if err := step(ctx, d); err != nil {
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

// withWorkers calls f, and waits for the work that it has started in r.group.
func (r *run) withWorkers(ctx context.Context, f func(context.Context) error) error {
	r.group, ctx = errgroup.WithContext(ctx)
	r.group.SetLimit(workers + 1)
	r.group.Go(func() error { return f(ctx) })
	return r.group.Wait()
}

// deferStep defers a step until the whole source is read.
func (r *run) deferStep(step roundStep) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.deferred = append(r.deferred, step)
}

// retry repeats f while the cluster or a server is unavailable, for at most r.stallTimeout.
func (r *run) retry(ctx context.Context, f func() error) error {
	var first time.Time
	for failures := 0; ; failures++ {
		err := f()
		if first.IsZero() {
			first = time.Now()
		}
		wait := syncs.Backoff(250*time.Millisecond, 30*time.Second, failures)
		if !isTransient(err) || time.Since(first) > r.stallTimeout || !syncs.Sleep(ctx, wait) {
			return err
		}
	}
}

// isTransient reports whether a later attempt may succeed.
func isTransient(err error) bool {
	if status := httperr.Status(err); status != 0 {
		return status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests
	}
	return errors.Is(err, consensus.ErrNoLeader) || errors.Is(err, consensus.ErrUnknownOutcome) ||
		errors.Is(err, consensus.ErrOverloaded) || errors.Is(err, consensus.ErrConflict)
}
