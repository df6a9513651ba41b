package request

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// Patience is how long the cluster may keep a client waiting without progress, before it is to
// blame if the client gives up. It is longer than an election, and shorter than common timeouts.
const Patience = 10 * time.Second

type overdueKey struct{}

// WatchWaits returns a context in which Overdue reports the notes of NoteWait.
func WatchWaits(ctx context.Context) context.Context {
	return context.WithValue(ctx, overdueKey{}, new(atomic.Pointer[string]))
}

// NoteWait records the end of a wait for the cluster itself, such as for "a commit", whose last
// progress was at the given time. The note is in ctx, because callers often replace the error of a
// cancelled wait.
func NoteWait(ctx context.Context, what string, progress time.Time) {
	if !errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	note, watched := ctx.Value(overdueKey{}).(*atomic.Pointer[string])
	if idle := time.Since(progress); watched && idle >= Patience {
		note.Store(new(fmt.Sprintf("waiting %s for %s", idle.Round(time.Second), what)))
	}
}

// Overdue describes a wait of ctx's request that was cancelled after Patience, or returns "".
func Overdue(ctx context.Context) string {
	if note, ok := ctx.Value(overdueKey{}).(*atomic.Pointer[string]); ok && note.Load() != nil {
		return *note.Load()
	}
	return ""
}
