package upload

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"
)

const (
	// minRate is the rate, in bytes a second, below which an upload counts as paused.
	minRate = 1 << 10
	// A client is fast while it is less than fastLag behind fastRate, and slow beyond slowLag.
	fastRate = 256 << 10
	fastLag  = 250 * time.Millisecond
	slowLag  = time.Second
)

// Share is the body of an upload that has memory. Reads fail with ErrBusy once the upload is
// evicted, or if its length was unknown and it gets no more memory.
type Share struct {
	budget   *Budget
	ctx      context.Context
	request  Request
	received int64     // bytes from the client
	probing  bool      // the length is unknown, and the upload is still small
	arrived  bool      // the spool has the whole body
	spool    *spool    // nil if the upload has not waited
	ahead    io.Reader // the unread part of the spool, or nil
	released chan struct{}

	mu         sync.Mutex
	behindMin  time.Duration // how far the client is behind minRate
	behindFast time.Duration // and behind fastRate
	reading    time.Time     // when the running read began; zero: none runs
	err        error
	ended      bool // Release was called
}

// Read implements io.Reader.
func (s *Share) Read(p []byte) (int, error) {
	if s.ahead != nil {
		n, err := s.ahead.Read(p)
		if err != io.EOF {
			return n, err
		}
		s.ahead = nil
		if n > 0 {
			return n, nil
		}
	}
	if s.probing && s.received > probeLength {
		s.probing = false
		s.grow()
	}
	return s.receive(p)
}

// receive reads from the client, and measures its rate.
func (s *Share) receive(p []byte) (int, error) {
	if err := s.beginRead(); err != nil {
		return 0, err
	}
	n, err := s.request.Body.Read(p)
	s.received += int64(n)
	s.mu.Lock()
	defer s.mu.Unlock()
	blocked := s.blocked()
	s.behindMin = max(0, s.behindMin+blocked-time.Duration(n)*time.Second/minRate)
	s.behindFast = max(0, s.behindFast+blocked-time.Duration(n)*time.Second/fastRate)
	s.reading = time.Time{}
	if s.err != nil {
		return 0, s.err
	}
	return n, err
}

func (s *Share) beginRead() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.reading = time.Now()
	}
	return s.err
}

// blocked returns the duration of the running read. The caller holds mu.
func (s *Share) blocked() time.Duration {
	if s.reading.IsZero() {
		return 0
	}
	return time.Since(s.reading)
}

// lag returns how far the client is behind fastRate.
func (s *Share) lag() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.behindFast + s.blocked()
}

// isQuick reports whether the upload is unlikely to wait for its client.
func (s *Share) isQuick() bool {
	return s.arrived || s.received >= probeLength && s.lag() < fastLag
}

// grow gets the memory of a large upload, or sets the error.
func (s *Share) grow() {
	if err := s.budget.grow(s); err != nil {
		s.fail(err)
	}
	select {
	case <-s.released: // a goroutine of the handler has outlived it
		s.leavePools()
		s.fail(errNoShare)
	default:
	}
}

func (s *Share) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

// evict ends the upload with err if it is waiting for a client that is more than maxLag behind
// minRate. It reports whether the upload is ending.
func (s *Share) evict(maxLag time.Duration, err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended || s.reading.IsZero() || s.behindMin+s.blocked() <= maxLag {
		return s.err != nil
	}
	s.err = err
	// If the read that is just beginning replaces this deadline, the next call sets it again.
	_ = http.NewResponseController(s.request.Writer).SetReadDeadline(time.Unix(1, 0))
	return true
}

// Err returns the error with which the budget has ended the upload, or nil.
func (s *Share) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// Close closes the body. It does not release the memory.
func (s *Share) Close() error { return s.request.Body.Close() }

// Release returns the memory to the budget. It may be called twice.
func (s *Share) Release() {
	s.mu.Lock()
	again, err := s.ended, s.err
	s.ended = true
	s.mu.Unlock()
	if again {
		return
	}
	if s.spool != nil {
		s.spool.close()
	}
	close(s.released)
	s.leavePools()
	if err != nil {
		s.budget.logFailure(err)
	}
}

func (s *Share) leavePools() {
	for _, p := range s.budget.pools() {
		p.release(s)
	}
}
