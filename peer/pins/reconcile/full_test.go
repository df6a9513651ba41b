package reconcile

import (
	"fmt"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// A pin that found no space waits long, but only until there is more.
func TestRetryOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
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
	})
}

// A failure counts as this peer's fault unless content is missing, also during the next attempt.
func TestFaultyPinsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t).Reconciler
		defer r.queue.close()
		c := makeTree(t, "failing").pin(0).Cid.Cid
		for _, row := range []struct {
			err            error
			failed, faulty int
		}{
			{errOthersWait, 1, 0}, {syscall.ENOSPC, 1, 1}, {errOnNoMember, 1, 0}, {syscall.EIO, 1, 1},
			{nil, 0, 0},
		} {
			r.setStatus(c, clusterapi.TrackerStatusPinning)
			r.finishAttempt(c, row.err)
			ended := r.Unfinished()
			r.setStatus(c, clusterapi.TrackerStatusPinning)
			if ended.Failed != row.failed || ended.Faulty != row.faulty ||
				r.Unfinished().Faulty != row.faulty {
				t.Errorf("after %v: got %+v, and then %+v", row.err, ended, r.Unfinished())
			}
		}
	})
}
