package limits

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/underlay/underlay/internal/request"
)

// The bounds on fetches that go on after their requests.
const (
	overtimeFetches = 16
	overtimeShare   = 4 // of one client
	overtimeBytes   = 64 << 20
	overtimeTotal   = 10 * time.Minute
	// overtimeIdle ends a fetch without progress. The largest block takes 84 s at 200 kbit/s.
	overtimeIdle = 3 * time.Minute
	// overtimePatience is how long a fetch may make no progress before another may take its slot.
	overtimePatience = 90 * time.Second
)

// Overtime runs the fetches that go on after their requests have timed out, so that a retry finds
// the content on this peer. Any goroutine may use it.
type Overtime struct {
	background *Background
	slots      slots
	mu         sync.Mutex
	running    map[string]bool // by key
}

// NewOvertime returns an Overtime whose fetches end when b is closed.
func NewOvertime(b *Background) *Overtime {
	return &Overtime{background: b, running: make(map[string]bool),
		slots: slots{most: overtimeFetches, patience: overtimePatience}}
}

// Stalled reports whether Work has cancelled the request of ctx because no content arrived in time.
func Stalled(ctx context.Context) bool {
	why, ok := errors.AsType[*refusal](context.Cause(ctx))
	return ok && why.kind == KindStalled
}

// GoOn calls fetch in the background, with a response that nobody reads. It does nothing if a fetch
// with the same key is running, if r's client has its share, or if no slot is free or stuck.
func (o *Options) GoOn(r *http.Request, key string,
	fetch func(context.Context, http.ResponseWriter)) {
	t := o.Overtime
	client, limited := o.Client(r)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running[key] || limited && t.slots.heldBy(client) >= overtimeShare {
		return
	}
	ended, end := context.WithCancelCause(context.Background())
	w := &unread{header: make(http.Header), left: overtimeBytes, end: func() { end(nil) },
		slot: t.slots.take(client, end, nil)}
	if w.slot == nil {
		return
	}
	if o.MaxResponseSize > 0 {
		w.left = min(w.left, o.MaxResponseSize)
	}
	t.running[key] = true
	t.background.Go(r.Context(), func(ctx context.Context) { // after Close no slot matters
		defer t.finish(key, w.slot)
		ctx, cancel := context.WithTimeout(ctx, overtimeTotal)
		defer cancel()
		defer context.AfterFunc(ended, cancel)()
		w.idle = time.AfterFunc(overtimeIdle, cancel)
		defer w.idle.Stop()
		_ = request.Run(ctx, func() error { // it reports a panic itself
			fetch(ctx, w)
			return nil
		})
	})
}

func (t *Overtime) finish(key string, s *slot) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.running, key)
	t.slots.release(s)
}

// unread is a response that is only counted.
type unread struct {
	header http.Header
	left   int // bytes
	slot   *slot
	idle   *time.Timer
	end    func()
}

// Header implements http.ResponseWriter.
func (u *unread) Header() http.Header { return u.header }

// WriteHeader implements http.ResponseWriter.
func (u *unread) WriteHeader(int) {}

// Write implements http.ResponseWriter.
func (u *unread) Write(b []byte) (int, error) {
	if u.left -= len(b); u.left < 0 {
		u.end()
		return 0, http.ErrContentLength
	}
	u.slot.touch()
	u.idle.Reset(overtimeIdle)
	return len(b), nil
}
