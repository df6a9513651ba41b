package cold

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// maxReads bounds the concurrent reads of blocks, and maxOthers all other requests.
	maxReads, maxOthers = 64, 16
	// shortTimeout is for a request with little data, and longTimeout for a pack or a listing.
	shortTimeout, longTimeout = 10 * time.Second, 30 * time.Minute
)

// Options say how to reach a place.
type Options struct {
	Place  string // a path, or s3://BUCKET/PREFIX
	S3     api.S3Access
	Data   string       // the peer's data directory, whose disk a write never fills
	Client *http.Client // may be nil
	// Measure measures the volume of a directory; nil: [disk.Measure].
	Measure func(path string) (disk.Space, error)
}

// Place is a bucket or a directory with stores. Its methods may be called from any goroutine.
type Place struct {
	opts          Options
	reads, others chan struct{} // with an element for each running request

	mu     sync.Mutex
	folder folder.Direct // nil until it has been opened
	counts Counts
}

// Count sums up the requests of one kind since the start. The client's own repetitions of a failed
// request are not counted.
type Count struct {
	Requests, Failures, Bytes int64
	Seconds                   float64
}

// Counts has a Count for each kind of request.
type Counts struct{ Get, Put, Head, List, Delete Count }

// New returns a place. It sends no request, so that a peer starts during an outage.
func New(o Options) *Place {
	return &Place{opts: o, reads: make(chan struct{}, maxReads),
		others: make(chan struct{}, maxOthers)}
}

// String returns the path or the URL of the place.
func (p *Place) String() string { return p.opts.Place }

// IsDirectory reports whether the place is no bucket.
func (p *Place) IsDirectory() bool { return !folder.IsBucket(p.opts.Place) }

// address tells the place from any other.
func (p *Place) address() string {
	if p.IsDirectory() {
		return filepath.Clean(p.opts.Place)
	}
	address := strings.TrimSuffix(p.opts.Place, "/")
	if endpoint := p.opts.S3.Endpoint; endpoint != "" {
		address += " at " + strings.TrimSuffix(endpoint, "/")
	}
	return address
}

// Counts returns the requests so far.
func (p *Place) Counts() Counts {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts
}

// open returns the folder. That may ask the machine for its credentials, so a failure is not final.
func (p *Place) open(ctx context.Context) (folder.Direct, error) {
	p.mu.Lock()
	f := p.folder
	p.mu.Unlock()
	if f != nil {
		return f, nil
	}
	f, err := folder.Open(ctx, p.opts.Place,
		folder.Options{S3: p.opts.S3, Client: p.opts.Client, Data: p.opts.Data, NeverCreate: true})
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.folder == nil {
		p.folder = f
	}
	return p.folder, nil
}

// request describes a request for send.
type request struct {
	verb, permission string
	name             string
	count            *Count
	bytes            int
	timeout          time.Duration
	slots            chan struct{}
}

// timeoutFor returns the deadline of a request that carries so many bytes.
func timeoutFor(bytes int) time.Duration {
	const slowest = 1 << 20 // bytes a second
	return shortTimeout + time.Duration(bytes/slowest)*time.Second
}

// send runs a request within its limits, counts it, and explains its failure.
func send[T any](ctx context.Context, p *Place, r request,
	do func(context.Context, folder.Direct) (T, error)) (result T, err error) {
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	f, err := p.open(limited)
	if err == nil {
		err = syncs.Send(limited, r.slots, struct{}{})
	}
	if err == nil {
		result, err = await(limited, p.IsDirectory(), func() (T, error) {
			defer func() { <-r.slots }()
			return do(limited, f)
		})
	}
	if err != nil && ctx.Err() != nil {
		return result, ctx.Err()
	}
	p.count(r, time.Since(began), err)
	return result, p.explain(r, err)
}

// await calls do. If that may hang in the kernel, await returns when ctx ends, and leaves it
// behind.
func await[T any](ctx context.Context, mayHang bool, do func() (T, error)) (T, error) {
	if !mayHang {
		return do()
	}
	var result, zero T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = do()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return zero, ctx.Err()
	}
}

func (p *Place) count(r request, took time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r.count.Requests++
	r.count.Seconds += took.Seconds()
	if err != nil {
		r.count.Failures++
	} else {
		r.count.Bytes += int64(r.bytes)
	}
}

func (p *Place) explain(r request, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.DeadlineExceeded): // callers would take it for their own deadline
		err = fmt.Errorf("no answer within %s: %s", human.Duration(r.timeout), err.Error())
	case folder.IsDenied(err):
		err = fmt.Errorf("the key needs the permission %s: %w", r.permission, err)
	}
	return fmt.Errorf("%s %s/%s: %w", r.verb, strings.TrimSuffix(p.opts.Place, "/"), r.name, err)
}
