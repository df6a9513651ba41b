package s3test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/testkit"
)

const (
	manyClients = 64
	smallBytes  = 4 << 10
	rangeBytes  = 64 << 10
	largeBytes  = 64 << 20
	// The numbers of objects that the reads choose from.
	smallObjects = 1000
	largeObjects = 2
	// loadTime is the time for which a round starts requests.
	loadTime = 1500 * time.Millisecond
)

// load is one kind of request, from several clients.
type load struct {
	name, title string
	clients     int
	requests    int // of a round; 0: as many as fit into loadTime
	mib         int // of a request; 0: the figures are for requests
	request     func(bucket string, n int) benchRequest
	needs       *load // writes the objects that this load reads
	twoCopies   bool  // also measured on a bucket with two copies
}

func benchLoads() []load {
	noise := testkit.RandomBytes(noiseBytes)
	put := func(prefix string, size int64) func(string, int) benchRequest {
		return func(bucket string, n int) benchRequest {
			return putOf(fmt.Sprint("/", bucket, "/", prefix, n), noise, size)
		}
	}
	get := func(prefix string, objects int, size int64) func(string, int) benchRequest {
		return func(bucket string, n int) benchRequest {
			path := fmt.Sprint("/", bucket, "/", prefix, n%objects)
			return benchRequest{method: http.MethodGet, path: path, size: size}
		}
	}
	getRange := func(bucket string, n int) benchRequest {
		q, from := get("large/", largeObjects, rangeBytes)(bucket, n), rand.IntN(largeBytes-rangeBytes)
		q.span = fmt.Sprintf("bytes=%d-%d", from, from+rangeBytes-1)
		return q
	}
	small := &load{name: "small", clients: manyClients, requests: smallObjects,
		request: put("small/", smallBytes)}
	large := &load{name: "large", clients: 2, requests: largeObjects,
		request: put("large/", largeBytes)}
	return []load{
		{name: "put-small", title: "PUT of 4 KiB, 64 clients", clients: manyClients,
			request: put("put-small/", smallBytes)},
		{name: "get-small", title: "GET of 4 KiB, 64 clients", clients: manyClients, needs: small,
			request: get("small/", smallObjects, smallBytes)},
		{name: "put-large", title: "PUT of 64 MiB, 2 clients", clients: 2, requests: 4,
			mib: largeBytes >> 20, twoCopies: true, request: put("put-large/", largeBytes)},
		{name: "get-large", title: "GET of 64 MiB, 2 clients", clients: 2, needs: large,
			mib: largeBytes >> 20, request: get("large/", largeObjects, largeBytes)},
		{name: "get-range", title: "ranges of 64 KiB, 16 clients", clients: 16, needs: large,
			request: getRange},
	}
}

// noiseBytes is the size of the random bytes that all contents repeat.
const noiseBytes = 1 << 20

// putOf returns a PUT of content that shares no block with any other.
func putOf(path string, noise []byte, size int64) benchRequest {
	q := benchRequest{method: http.MethodPut, path: path, size: size,
		body: io.LimitReader(&stampedNoise{noise: noise}, size)}
	if size <= smallBytes { // so that it shares a packet with the headers
		q.body = bytes.NewReader(testkit.RandomBytes(int(size)))
	}
	return q
}

// stampedNoise is endless content, which costs the client only a copy. Each read begins with a
// random number, and is shorter than a block.
type stampedNoise struct {
	noise []byte
	at    int
}

// Read implements io.Reader.
func (s *stampedNoise) Read(p []byte) (int, error) {
	n := copy(p[:min(len(p), 64<<10)], s.noise[s.at:])
	s.at = (s.at + n) % len(s.noise)
	if n >= 8 {
		binary.BigEndian.PutUint64(p, rand.Uint64())
	}
	return n, nil
}

// figure is the result of a round, for a request or a MiB.
type figure struct {
	rate float64 // acknowledged per second
	cpu  float64 // milliseconds of all processes of the server, with their background work
}

// run runs one round on a bucket. Each request goes to the next process of the server.
func (l load) run(b *testing.B, on *benchBucket) figure {
	var clients errgroup.Group
	var next, done atomic.Int64
	first, began, busy := on.sent[l.name], time.Now(), on.busy(b)
	for range l.clients {
		clients.Go(func() error {
			buffer := make([]byte, 256<<10)
			for {
				n := int(next.Add(1)) - 1
				if l.requests > 0 && n >= l.requests || l.requests == 0 && time.Since(began) > loadTime {
					return nil
				}
				if err := on.do(first+n, l.request(on.bucket, first+n), buffer); err != nil {
					return err
				}
				done.Add(1)
			}
		})
	}
	testkit.Must(b, clients.Wait())
	took := time.Since(began)
	on.sent[l.name] += int(next.Load())
	on.settle(b)
	units := float64(done.Load()) * float64(max(l.mib, 1))
	return figure{rate: units / took.Seconds(), cpu: (on.busy(b) - busy).Seconds() * 1000 / units}
}
