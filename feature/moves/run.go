package moves

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"golang.org/x/sync/errgroup"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/ipfs/kuborepo"
)

const (
	workers = 8 // files or requests at a time
	// The record of a move lists up to this many problems and notes, with texts of at most textBytes.
	maxListed = 10
	textBytes = 250
)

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
	repo     *kuborepo.Repo  // the source, if it is one
	dryLinks sync.Map        // a dry run keeps the links of blocks here, by hash

	mu       sync.Mutex
	now      move
	problems *json.Encoder
	unlisted error                         // why problems are missing from the file
	late     []func(context.Context) error // steps that need all files

	pinning sync.Mutex
	batch   []api.Pin
	weight  int // of the batch, in bytes
	flushed time.Time
	expired int              // pins that were skipped
	seen    map[api.Cid]bool // true if seen as a recursive pin
	pending []api.Cid        // committed pins
}

func newRun(m *Moves, of move) *run {
	resumed := of.State != wire.MoveWaiting
	of.State = wire.MoveReading
	of.progress = progress{}
	r := &run{Moves: m, id: of.ID, request: of.Request, dry: of.DryRun, anywhere: of.Anywhere,
		now: of, resumed: resumed, flushed: time.Now(), seen: make(map[api.Cid]bool)}
	r.patience, _ = parsePatience(of.Request.Patience) // Start has checked it
	r.web = r.newClient()
	return r
}

// do runs the move. Problems with individual items are not errors.
func (r *run) do(ctx context.Context) (err error) {
	ctx = consensus.WithOwner(ctx, r.now.Owner)
	defer r.web.CloseIdleConnections()
	file, err := os.Create(r.file(r.id, "problems"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.unlisted, file.Close()) }()
	r.problems = json.NewEncoder(file)
	for _, node := range r.request.Nodes {
		if err := r.addNode(ctx, node); err != nil {
			return err
		}
	}
	source := r.readFolder
	switch r.request.Kind {
	case wire.MoveExport:
		return r.export(ctx)
	case wire.MoveRepo:
		return r.adoptRepo(ctx)
	case wire.MoveCluster:
		source = r.readCluster
	case wire.MoveService:
		source = r.readService
	case wire.MoveFile:
		source = r.readFile
	}
	defer r.o.Local.ProtectNew(ctx)() // blocks come before their pins
	if err := r.pinAll(ctx, source); err != nil {
		r.advise(err)
		return err
	}
	return r.awaitHolders(ctx)
}

// advise notes the usual remedies for a server's error.
func (r *run) advise(err error) {
	switch status := httperr.Status(err); {
	case status == 0 || transient(err) || !isWeb(r.request.From) || r.request.Token != "":
	case hasUser(r.request.From) && status == http.StatusUnauthorized:
		r.note("the server has refused the user and password in the URL")
	default:
		r.note("IPFS Cluster has its REST API on port 9094; a pinning service needs its token in " +
			"UNDERLAY_SOURCE_TOKEN, or --kind service")
	}
}

// pinAll reads a source and commits its pins, even if reading fails midway.
func (r *run) pinAll(ctx context.Context, source func(context.Context) error) error {
	err := r.withWorkers(ctx, source)
	for i := 0; err == nil && i < len(r.late); i++ {
		err = r.late[i](ctx)
	}
	if r.expired > 0 {
		r.note("skipped %s that had expired", human.Plural(r.expired, "pin"))
	}
	err = cmp.Or(err, r.flush(ctx))
	return cmp.Or(err, r.catchUp(ctx))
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
	r.update(func(*move) { r.late = append(r.late, step) })
}

func (r *run) update(f func(*move)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(&r.now)
}

// count increments a counter in r.now, and also Known if the item already existed.
func (r *run) count(field *int, known bool) {
	r.update(func(m *move) {
		if *field++; known {
			m.Known++
		}
	})
}

func (r *run) copied(bytes int) { r.update(func(m *move) { m.Bytes += uint64(bytes) }) }

func (r *run) note(format string, args ...any) {
	r.update(func(m *move) {
		if len(m.Notes) < maxListed {
			m.Notes = append(m.Notes, cut(fmt.Sprintf(format, args...), 2*textBytes))
		}
	})
}

// missing reports content that lacks blocks.
type missing struct{ error }

var errUnheld = errors.New("no reachable peer has all its blocks")

// fatal is an error that aborts the move, because every further item would fail too.
type fatal struct{ error }

// report lists an item if err is not nil. It returns an error if the move must end instead.
func (r *run) report(ctx context.Context, what, name string, err error) error {
	if err == nil || ctx.Err() != nil || errors.As(err, new(fatal)) {
		return cmp.Or(ctx.Err(), err)
	}
	p := problem{What: what, Name: name, Reason: err.Error(),
		Incomplete: errors.As(err, new(missing))}
	r.update(func(m *move) {
		r.unlisted = cmp.Or(r.unlisted, r.problems.Encode(p))
		if p.Incomplete {
			m.Incomplete++
		} else {
			m.Refused++
		}
		if len(m.Problems) < maxListed {
			p.What, p.Name = cut(what, textBytes), cut(name, textBytes/2)
			p.Reason = cut(p.Reason, textBytes)
			m.Problems = append(m.Problems, p)
		}
	})
	return nil
}

func cut(text string, bytes int) string {
	if len(text) <= bytes {
		return text
	}
	return strings.ToValidUTF8(text[:bytes], "") + "…"
}
