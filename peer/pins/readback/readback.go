// Package readback makes the last holder of content read its copy, before the other copies go. A
// lookup of the blocks misses damage inside them, which only another copy can repair.
//
// Promise: a call to a member takes about a second at most, however large the content is. The read
// goes on in the background, and a repeated call gets its result.
//
// Not promised: that the member still holds the pin. Package holdings asks for that.
package readback

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
)

const (
	// maxReads is the number of reads that a peer runs at a time.
	maxReads = 4
	// patience is how long a call waits for its read.
	patience = time.Second
	// A result counts until nobody has asked for it during validFor. A peer remembers the latest
	// maxRemembered.
	validFor      = 10 * time.Minute
	maxRemembered = 4096
)

// Options configure Reads. All are required.
type Options struct {
	Members link.Members
	// Entry returns a pin of the applied state.
	Entry func(context.Context, clusterapi.Cid) (pinset.Entry, error)
	// ReadPin reads this peer's copy of a pin.
	ReadPin func(context.Context, clusterapi.Pin) error
	// ReadShared reads the files, and the pins that the given member holds too.
	ReadShared func(context.Context, peer.ID) error
	Logger     *slog.Logger
}

// Reads asks members to read their copies, and serves their requests. Any goroutine may use it.
type Reads struct {
	o      Options
	pin    *link.Method[clusterapi.Cid, progress]
	shared *link.Method[peer.ID, progress]

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	workers syncs.Gate
	ended   syncs.Broadcast // a read has ended

	mu      sync.Mutex
	running map[subject]bool
	results *lru.Cache[subject, result]
}

// progress is the state of a read.
type progress string

const (
	waiting progress = "waiting" // too many other reads are running
	running progress = "running"
	intact  progress = "intact"
)

// subject is one revision of a pin, or the content that this peer shares with a member.
type subject struct {
	name     string // a CID or a peer ID
	revision uint64
}

type result struct {
	err  error
	used time.Time
}

// Open starts to serve the members. Close must be called before the node closes.
func Open(o Options) *Reads {
	r := &Reads{o: o, running: make(map[subject]bool)}
	r.results, _ = lru.New[subject, result](maxRemembered) // fails only without a size
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.pin = link.NewMethod(o.Members, "/node/read/pin", link.CallTimeout, r.servePin)
	r.shared = link.NewMethod(o.Members, "/node/read/shared", link.CallTimeout, r.serveShared)
	return r
}

// Close ends the running reads.
func (r *Reads) Close() error {
	r.cancel()
	r.workers.Close()
	return nil
}

// Pin makes a member read its copy of a pin, and reports whether that is intact. It waits for a
// read that has begun, and returns false if the member is busy with others.
func (r *Reads) Pin(ctx context.Context, id peer.ID, c clusterapi.Cid) (bool, error) {
	for {
		state, err := r.pin.Call(ctx, id, c)
		if state != running || err != nil {
			return state == intact, explain(id, err)
		}
		loops.Of(ctx).Advance()
	}
}

// Shared makes a member read its copy of the files, and of the pins that the member leaving holds
// too. It returns false without an error until the read has ended.
func (r *Reads) Shared(ctx context.Context, id, leaving peer.ID) (bool, error) {
	state, err := r.shared.Call(ctx, id, leaving)
	return state == intact, explain(id, err)
}

func explain(id peer.ID, err error) error {
	if errors.Is(err, link.ErrUnknownMethod) {
		return fmt.Errorf("peer %s must be upgraded before it can read its copies", id)
	}
	return err
}

func (r *Reads) servePin(ctx context.Context, c clusterapi.Cid) (progress, error) {
	entry, err := r.o.Entry(ctx, c)
	if err == nil && !entry.Pin.Defined() {
		err = errors.New("it does not exist")
	}
	if err != nil {
		return "", fmt.Errorf("read pin %s: %w", c, err)
	}
	return r.await(ctx, subject{c.String(), entry.Revision},
		func() error { return r.o.ReadPin(r.ctx, entry.Pin) })
}

func (r *Reads) serveShared(ctx context.Context, leaving peer.ID) (progress, error) {
	return r.await(ctx, subject{name: leaving.String()},
		func() error { return r.o.ReadShared(r.ctx, leaving) })
}

// await repeats poll until the read has a result, or patience has run out.
func (r *Reads) await(ctx context.Context, s subject, read func() error) (progress, error) {
	timeout := time.After(patience)
	for {
		ended := r.ended.Next()
		state, err := r.poll(s, read)
		if state == intact || err != nil {
			return state, err
		}
		select {
		case <-ended:
		case <-timeout:
			return state, nil
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

// poll returns the state of a read, which it starts if necessary. It returns a failure only once.
func (r *Reads) poll(s subject, read func() error) (progress, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if last, ok := r.results.Get(s); ok && time.Since(last.used) < validFor {
		if last.err != nil {
			r.results.Remove(s)
			return "", last.err
		}
		r.results.Add(s, result{used: time.Now()})
		return intact, nil
	}
	if !r.running[s] {
		if len(r.running) >= maxReads || !r.workers.Go(func() { r.end(s, read()) }) {
			return waiting, nil
		}
		r.running[s] = true
	}
	return running, nil
}

func (r *Reads) end(s subject, err error) {
	if err != nil && r.ctx.Err() == nil {
		r.o.Logger.Warn("the copy that should stay cannot be read, so the other members keep theirs",
			"for", s.name, "error", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.running, s)
	r.results.Add(s, result{err, time.Now()})
	r.ended.Wake()
}
