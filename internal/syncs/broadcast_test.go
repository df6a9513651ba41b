package syncs

import "testing"

func woken(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestNotifyKeepsOneToken(t *testing.T) {
	c := make(chan struct{}, 1)
	Notify(c)
	Notify(c)
	if !woken(c) || woken(c) {
		t.Error("two calls must leave exactly one token")
	}
}

func TestBroadcastWakesOnlyCurrentWaiters(t *testing.T) {
	var a Broadcast
	a.Wake()
	first, second := a.Next(), a.Next()
	if woken(first) {
		t.Error("woken by an earlier change")
	}
	a.Wake()
	if !woken(first) || !woken(second) || woken(a.Next()) {
		t.Error("a change must wake both waiters, and no later one")
	}
}
