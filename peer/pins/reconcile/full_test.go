package reconcile

import (
	"fmt"
	"syscall"
	"testing"
	"time"
)

// A pin that found no space waits long, but only until there is more.
func TestRetryOnFullDisk(t *testing.T) {
	r := newRig(t).Reconciler
	defer r.queue.close()
	full, other := makeTree(t, "full").pin(0).Cid.Cid, makeTree(t, "other").pin(0).Cid.Cid
	for range 3 {
		r.finishAttempt(full, fmt.Errorf("fetch: %w", syscall.ENOSPC))
	}
	if op, _ := r.operation(full); time.Until(op.next) < 3*time.Minute {
		t.Errorf("the fourth attempt comes in %s", time.Until(op.next))
	}
	r.pending.set(other, operation{err: syscall.EIO})
	if !r.progress(full).Full || r.progress(other).Full {
		t.Errorf("the replies are %+v and %+v", r.progress(full), r.progress(other))
	}
	r.RetryFull()
	if c, _ := r.queue.pop(); c.cid != full || r.queue.len() != 0 {
		t.Errorf("queued %s and %d more, want only %s", c.cid, r.queue.len(), full)
	}
}
