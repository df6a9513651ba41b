package limits

import (
	"net/http"
	"strconv"
	"time"
)

const (
	// pacedChunk is how many bytes are written under one deadline.
	pacedChunk = 128 << 10
	maxUnpaced = 16 << 10 // responses up to this size are not paced
	// deadlineStep is the minimum change of a deadline before it is set again, because that takes a
	// system lock.
	deadlineStep = time.Second
)

// pacedWriter is a response whose reader must keep a minimum average rate. Time without data to
// send does not count, and a pause of grace is always allowed. A download of any length thus
// succeeds at any rate above the minimum.
type pacedWriter struct {
	http.ResponseWriter
	rate   float64 // bytes a second
	grace  time.Duration
	credit time.Duration // the reader's remaining slack over the minimum rate
	until  time.Time     // the current deadline
}

// Write implements io.Writer.
func (p *pacedWriter) Write(b []byte) (n int, err error) {
	if p.until.IsZero() && isSmall(p.Header()) {
		return p.ResponseWriter.Write(b)
	}
	for {
		part := b[n:min(len(b), n+pacedChunk)]
		began := time.Now()
		allowed := p.credit + p.timeFor(len(part))
		p.deadline(began.Add(allowed))
		m, err := p.ResponseWriter.Write(part)
		n += m
		p.credit = min(p.grace, allowed-time.Since(began))
		if err != nil || n == len(b) {
			return n, err
		}
	}
}

// isSmall reports whether a response fits into the kernel's buffer, so that no write waits for the
// reader. The server's own limit is enough for it. A deadline would cost more than the rest of a
// small response from memory.
func isSmall(h http.Header) bool {
	length, err := strconv.ParseInt(h.Get("Content-Length"), 10, 64)
	return err == nil && length <= maxUnpaced
}

// timeFor returns the time for n bytes at the minimum rate.
func (p *pacedWriter) timeFor(n int) time.Duration {
	return time.Duration(float64(n) / p.rate * float64(time.Second))
}

func (p *pacedWriter) deadline(at time.Time) {
	if d := at.Sub(p.until); d > deadlineStep || d < -deadlineStep {
		p.until = at
		// Without deadlines the server's own limits apply.
		_ = http.NewResponseController(p.ResponseWriter).SetWriteDeadline(at)
	}
}

// Flush implements http.Flusher.
func (p *pacedWriter) Flush() {
	p.deadline(time.Now().Add(p.credit + p.timeFor(pacedChunk)))
	// The next Write reports a client that has gone.
	_ = http.NewResponseController(p.ResponseWriter).Flush()
}

// end leaves the reader time for data that the server has not sent yet.
func (p *pacedWriter) end() {
	if !p.until.IsZero() {
		p.deadline(time.Now().Add(p.credit + p.timeFor(pacedChunk)))
	}
}

// Unwrap lets http.ResponseController reach the connection.
func (p *pacedWriter) Unwrap() http.ResponseWriter { return p.ResponseWriter }
