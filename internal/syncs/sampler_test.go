package syncs

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSampler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var owner Gate
		values := make(chan int, 1)
		s := NewSampler(&owner, time.Second, func() int { return <-values })
		expect := func(state string, want int, wait time.Duration) {
			began := time.Now()
			if got := s.Get(); got != want || time.Since(began) != wait {
				t.Errorf("%s: got %d after %s, want %d after %s", state, got, time.Since(began), want, wait)
			}
		}
		values <- 1
		expect("working", 1, 0)
		expect("hung", 1, time.Second)
		expect("known to be hung", 1, 0)
		values <- 2
		synctest.Wait()
		values <- 3
		expect("recovered", 3, 0)
		owner.Close()
		expect("closed", 3, 0)
	})
}
