package reconcile

import (
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// The reconciler does not run, so only the call drops pins.
func TestDropsWhatThePinsetDoesNotWant(t *testing.T) {
	g := newRig(t)
	wanted, gone := g.addTree("wanted"), g.addTree("gone")
	for _, tr := range []tree{wanted, gone} {
		g.pinLocally(tr.pin(clusterapi.PinModeRecursive))
	}
	g.feed.set(wanted.pin(clusterapi.PinModeRecursive))
	close(g.feed.ready)
	if err := g.DropUnwanted(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := g.local(wanted.pin(0)); got != clusterapi.IPFSPinStatusRecursive {
		t.Errorf("what is wanted is %v", got)
	}
	if got := g.local(gone.pin(0)); got != clusterapi.IPFSPinStatusUnpinned {
		t.Errorf("what is not wanted is %v", got)
	}
}

// A pin exists here before its commit. Its CID is locked meanwhile.
func TestDropsNothingThatIsBeingPinned(t *testing.T) {
	g := newRig(t)
	tr := g.addTree("new")
	close(g.feed.ready)
	unlock := g.pins.Lock(tr.pin(0).Cid.Cid)
	g.pinLocally(tr.pin(clusterapi.PinModeRecursive))
	done := make(chan error, 1)
	go func() { done <- g.DropUnwanted(t.Context()) }()
	select {
	case err := <-done:
		t.Errorf("it did not wait for the pin that is being made: %v", err)
	case <-time.After(100 * time.Millisecond):
	}
	g.feed.set(tr.pin(clusterapi.PinModeRecursive))
	unlock()
	if err := <-done; err != nil {
		t.Error(err)
	}
	if got := g.local(tr.pin(0)); got != clusterapi.IPFSPinStatusRecursive {
		t.Errorf("the new pin is %v", got)
	}
}

// An attempt that has read a pin just before its removal makes the local pin a moment later.
func TestDropsWhatAnAttemptIsStillPinning(t *testing.T) {
	g := newRig(t)
	pin := g.addTree("removed").pin(clusterapi.PinModeDirect)
	var reads atomic.Int64
	read, resume := make(chan struct{}), make(chan struct{})
	g.feed.afterGet = func() {
		if reads.Add(1) == 1 {
			close(read)
			<-resume
		}
	}
	close(g.feed.ready)
	g.serve()
	g.feed.set(pin)
	<-read
	g.eventually("the scan is over", func() bool { return !g.scanning.Load() })
	g.feed.change(func() { clear(g.feed.pins) }) // the reconciler has not heard of it yet
	done := make(chan error, 1)
	go func() { done <- g.DropUnwanted(t.Context()) }()
	g.eventually("it has looked at the pin, or has missed it",
		func() bool { return reads.Load() > 1 || len(done) > 0 })
	missed := len(done) > 0
	close(resume)
	if err := <-done; err != nil {
		t.Error(err)
	}
	if got := g.local(pin); missed || got != clusterapi.IPFSPinStatusUnpinned {
		t.Errorf("the removed pin is %v; the call has missed the attempt: %t", got, missed)
	}
}
