package dags

import (
	"context"
	"slices"
	"sync"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// Visit visits one block, and returns the links to follow.
type Visit func(context.Context) ([]*ipld.Link, error)

// Admit returns the visit of the next block, which the walk then calls. It may return nil while
// other visits are running, and is called again when one has ended. size is claimed by the link.
type Admit func(c cid.Cid, size uint64, running int) Visit

// AtMost admits a fixed number of concurrent visits.
func AtMost(limit int, visit func(context.Context, cid.Cid) ([]*ipld.Link, error)) Admit {
	return func(c cid.Cid, _ uint64, running int) Visit {
		if running == limit {
			return nil
		}
		return func(ctx context.Context) ([]*ipld.Link, error) { return visit(ctx, c) }
	}
}

// WalkParallel is Walk from several roots, with concurrent visits. Their context ends at the first
// error, and lets them hash their blocks together. It returns when all have ended.
func (v *Visits) WalkParallel(ctx context.Context, roots []*ipld.Link, admit Admit) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	w := parallelWalk{admit: admit, tasks: make(chan Visit), results: make(chan visitResult, 32)}
	defer func() { cancel(); close(w.tasks); w.workers.Wait() }()
	w.push(roots)
	loop := loops.Of(ctx)
	for err == nil && ctx.Err() == nil && (len(w.next) > 0 || w.running > 0) {
		loop.Advance()
		if len(w.next) == 0 {
			err = w.awaitOne(ctx)
			continue
		}
		link, added := w.next[len(w.next)-1], false
		w.next = w.next[:len(w.next)-1]
		if added, err = v.Add(link.cid); added {
			err = w.start(ctx, link)
		}
	}
	if err != nil {
		return err
	}
	return ctx.Err()
}

// parallelWalk is the state of WalkParallel.
type parallelWalk struct {
	admit            Admit
	next             []sizedLink // the last one is next
	running, started int         // visits, and workers

	workers sync.WaitGroup
	hashing blockhash.Group
	tasks   chan Visit
	results chan visitResult
}

// sizedLink is a link without its name, which may be long.
type sizedLink struct {
	cid  cid.Cid
	size uint64
}

type visitResult struct {
	links []*ipld.Link
	err   error
}

func (w *parallelWalk) push(links []*ipld.Link) {
	for _, link := range slices.Backward(links) {
		w.next = append(w.next, sizedLink{link.Cid, link.Size})
	}
}

// start starts the visit of a block as soon as it is admitted.
func (w *parallelWalk) start(ctx context.Context, link sizedLink) error {
	visit := w.admit(link.cid, link.size, w.running)
	for ; visit == nil; visit = w.admit(link.cid, link.size, w.running) {
		if err := w.awaitOne(ctx); err != nil {
			return err
		}
	}
	if w.running == 0 && len(w.next) == 0 { // nothing could run beside it
		links, err := visit(ctx)
		w.push(links)
		return err
	}
	if w.running++; w.running > w.started {
		w.started++
		w.workers.Go(func() { w.work(ctx) })
	}
	w.tasks <- visit
	return nil
}

func (w *parallelWalk) work(ctx context.Context) {
	for visit := range w.tasks {
		joined, leave := w.hashing.Join(ctx)
		links, err := visit(joined)
		leave()
		_ = syncs.Send(ctx, w.results, visitResult{links, err}) // the walk checks ctx
	}
}

// awaitOne waits for the end of a visit.
func (w *parallelWalk) awaitOne(ctx context.Context) error {
	select {
	case r := <-w.results:
		w.running--
		w.push(r.links)
		return r.err
	case <-ctx.Done():
		return ctx.Err()
	}
}
