package upload

import (
	"context"
	"crypto/rand"
	"errors"
	"hash/crc32"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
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
	rate        int           // bytes a second
	unknown     bool          // they send no length
	impatient   bool          // they give up if they can send nothing for a minute
	pause       time.Duration // after the first second
	within      time.Duration // the expected limit of their duration; 0: none
	// The expected numbers of failed uploads.
	refused, evicted int
}

func (c clients) send(to net.Conn, content []byte) {
	defer to.Close()
	pause := c.pause
	for piece := range slices.Chunk(content, c.rate) {
		if c.impatient {
			_ = to.SetWriteDeadline(time.Now().Add(time.Minute))
		}
		if _, err := to.Write(piece); err != nil {
			return
		}
		<-time.After(time.Second + pause)
		pause = 0
	}
}

func (c clients) upload(t *testing.T, b *Budget, content []byte) error {
	from, to := net.Pipe()
	var sending sync.WaitGroup
	defer sending.Wait()
	defer from.Close()
	sending.Go(func() { c.send(to, content) })
	r := Request{Body: from, Length: int64(c.size), MaxCost: UsualCost, Writer: pipeWriter{conn: from}}
	if c.unknown {
		r.Length = -1
	}
	share, err := b.Take(t.Context(), r)
	if err != nil {
		return err
	}
	defer share.Release()
	sum := crc32.NewIEEE()
	n, err := io.Copy(sum, share)
	if err == nil && sum.Sum32() != crc32.ChecksumIEEE(content) {
		t.Errorf("%+v: got %d bytes that differ from the content", c, n)
	}
	return err
}

func (c clients) check(t *testing.T, b *Budget) {
	began, results, content := time.Now(), make(chan error), make([]byte, c.size)
	_, _ = rand.Read(content)
	for range c.count {
		go func() { results <- c.upload(t, b, content) }()
	}
	refused, evicted := 0, 0
	for range c.count {
		if err := <-results; errors.Is(err, errEvicted) || errors.Is(err, errNoSpace) {
			evicted++
		} else if err != nil {
			refused++
		}
	}
	took := time.Since(began)
	if refused != c.refused || evicted != c.evicted || c.within > 0 && took > c.within {
		t.Errorf("%+v: %d are refused and %d evicted, in %s", c, refused, evicted, took)
	}
}

const large, small, fast, slow = 6 << 20, 1000, 2 << 20, 32 << 10

// play runs groups of clients on a budget for three large uploads. Each group begins two seconds
// after the previous one. Then play calls meanwhile.
func play(t *testing.T, groups []clients, meanwhile func(*Budget)) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		b := NewBudget(4*UsualCost, time.Hour, slog.New(slog.NewTextHandler(&log, nil)))
		var all sync.WaitGroup
		failures := 0
		for _, group := range groups {
			failures += group.refused + group.evicted
			all.Go(func() { group.check(t, b) })
			<-time.After(2*time.Second + time.Millisecond)
		}
		meanwhile(b)
		all.Wait()
		if left := b.small.used + b.large.used + b.quick.used + b.growing.Load() +
			b.spools.bytes.Load() + b.spools.count.Load(); left != 0 {
			t.Errorf("%d bytes are not released", left)
		}
		if (failures > 0) != (log.Len() > 0) {
			t.Errorf("after %d failures, the log is %q", failures, &log)
		}
	})
}

func TestBudget(t *testing.T) {
	crawling := clients{count: 3, size: large, rate: 4 * minRate} // for 26 minutes
	next := clients{count: 1, size: large, rate: slow, unknown: true}
	for name, groups := range map[string][]clients{
		"uploads take turns": {{count: 6, size: large, rate: fast},
			{count: 6, size: large, rate: fast, unknown: true}},
		"slow uploads wait for each other": {{count: 9, size: large, rate: slow, unknown: true}},
		"impatient clients can send while they wait": {crawling,
			{count: 6, size: large, rate: slow, impatient: true, within: 4 * time.Minute}},
		"the wait ends": {crawling,
			{count: 2, size: large, rate: slow, unknown: true, refused: 2, within: 11 * time.Minute}},
		"fast clients pass slow ones": {{count: 9, size: large, rate: slow, unknown: true},
			{count: 2, size: large, rate: fast, unknown: true, within: 20 * time.Second},
			{count: 1, size: maxSpooled + 1, rate: 16 * fast, within: 20 * time.Second}},
		"small uploads pass": {crawling,
			{count: 12, size: large, rate: slow, unknown: true, refused: 12},
			{count: 20, size: small, rate: fast, within: time.Minute},
			{count: 20, size: small, rate: fast, unknown: true, within: time.Minute}},
		"paused uploads go on while nobody waits": {
			{count: 3, size: large, rate: fast, pause: 50 * time.Minute}},
		"a short pause is free": {{count: 3, size: large, rate: fast, pause: 55 * time.Second}, next},
		"only as many as necessary are evicted": {
			{count: 3, size: large, rate: fast, pause: 5 * time.Minute, evicted: 1}, next},
		"a trickle counts as a pause": {{count: 16, size: small, rate: 1, unknown: true, evicted: 1},
			{count: 1, size: small, rate: fast, unknown: true}},
		"stalled uploads starve nobody": {
			{count: 20, size: large, rate: minRate * 64, pause: time.Hour},
			{count: 1, size: large, rate: fast, within: 10 * time.Second}},
		"the queue is bounded": {
			{count: 16 + maxWaiting + 5, size: small, rate: fast, unknown: true, refused: 5}},
	} {
		t.Run(name, func(t *testing.T) { play(t, groups, func(*Budget) {}) })
	}
}

func TestEndPaused(t *testing.T) {
	play(t, []clients{{count: 1, size: large, rate: slow},
		{count: 2, size: large, rate: fast, pause: time.Hour, evicted: 2},
		{count: 1, size: small, rate: 10, pause: time.Hour, evicted: 1}}, func(b *Budget) {
		early := b.EndPaused(context.Background())
		<-time.After(freePause)
		if late := b.EndPaused(context.Background()); early || !late {
			t.Errorf("uploads are ended within their free pause: %t; after it: %t", early, late)
		}
	})
}

func TestUploadsWaitWithoutATemporaryFile(t *testing.T) {
	t.Setenv("TMPDIR", "/nonexistent")
	play(t, []clients{{count: 6, size: large, rate: slow}}, func(*Budget) {})
}

func TestSpoolIsEncrypted(t *testing.T) {
	s := (&spoolSpace{size: minSpoolSpace}).reserve(probeLength)
	defer s.close()
	_, _, err := s.fill(strings.NewReader(strings.Repeat("private ", probeLength/8)).Read)
	stored, _ := io.ReadAll(s.content.Reader())
	if err != nil || len(stored) != probeLength || strings.Contains(string(stored), "private") {
		t.Errorf("the spool has %.40q: %v", stored, err)
	}
}
