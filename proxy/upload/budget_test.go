package upload

import (
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// pipeWriter is a response that controls the deadline of a pipe.
type pipeWriter struct {
	http.ResponseWriter
	conn net.Conn
}

func (w pipeWriter) SetReadDeadline(t time.Time) error { return w.conn.SetReadDeadline(t) }

// clients are equal uploads, which begin together.
type clients struct {
	count, size int
	rate        int  // bytes a second
	unknown     bool // they send no length
	// The expected numbers of failed uploads.
	refused, evicted int
}

func (c clients) upload(t *testing.T, b *Budget) error {
	from, to := net.Pipe()
	var sending sync.WaitGroup
	defer sending.Wait()
	defer from.Close()
	sending.Go(func() {
		defer to.Close()
		for sent := 0; sent < c.size; sent += c.rate {
			if _, err := to.Write(make([]byte, min(c.rate, c.size-sent))); err != nil {
				return
			}
			<-time.After(time.Second)
		}
	})
	r := Request{Body: from, Length: int64(c.size), MaxCost: UsualCost, Writer: pipeWriter{conn: from}}
	if c.unknown {
		r.Length = -1
	}
	share, err := b.Take(t.Context(), r)
	if err != nil {
		return err
	}
	defer share.Release()
	_, err = io.Copy(io.Discard, share)
	return err
}

func (c clients) check(t *testing.T, b *Budget) {
	results := make(chan error)
	for range c.count {
		go func() { results <- c.upload(t, b) }()
	}
	refused, evicted := 0, 0
	for range c.count {
		if err := <-results; errors.Is(err, errEvicted) {
			evicted++
		} else if err != nil {
			refused++
		}
	}
	if refused != c.refused || evicted != c.evicted {
		t.Errorf("%+v: %d are refused and %d evicted", c, refused, evicted)
	}
}

// The budget has capacity for three large uploads. Each group begins a second after the previous
// one.
func TestBudget(t *testing.T) {
	const large, small, fast, trickle = 8 << 20, 1000, 2 << 20, minRate / 16
	steady := clients{count: 3, size: large, rate: 2 * minRate}
	quick := clients{count: 1, size: large, rate: fast}
	for name, groups := range map[string][]clients{
		"uploads take turns": {{count: 6, size: large, rate: fast},
			{count: 6, size: large, rate: fast, unknown: true}},
		"the wait ends": {steady, {count: 2, size: large, rate: fast, refused: 2}},
		"small uploads pass": {steady, {count: 50, size: large, rate: minRate * 4, unknown: true,
			refused: 50}, {count: 100, size: small, rate: fast},
			{count: 100, size: small, rate: fast, unknown: true}},
		"slow uploads go on while nobody waits": {{count: 3, size: large, rate: trickle}},
		"only as many as necessary are evicted": {{count: 3, size: large, rate: trickle, evicted: 1},
			quick},
		"a queue of slow uploads starves nobody": {
			{count: 100, size: large, rate: trickle, evicted: 6, refused: 91}, quick},
		"slow small uploads are evicted": {{count: 21, size: small, rate: 1, unknown: true, evicted: 1},
			{count: 1, size: small, rate: fast}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := NewBudget(4*UsualCost, time.Minute)
				var all sync.WaitGroup
				for _, group := range groups {
					all.Go(func() { group.check(t, b) })
					<-time.After(time.Second + time.Millisecond)
				}
				all.Wait()
				if left := b.small.used + b.large.used + b.growing.Load(); left != 0 {
					t.Errorf("%d bytes are not released", left)
				}
			})
		})
	}
}
