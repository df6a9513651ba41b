package bench

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

// fetchSpec is a repeated request of a measurement.
type fetchSpec struct {
	host    string
	path    string
	header  string // further lines, each with its line end
	content []byte // the whole body
	rangeOf int    // the length of random ranges; 0: the whole file
}

// fetchResult is the result of a measurement.
type fetchResult struct {
	requests int
	bytes    int64 // of the bodies
	took     time.Duration
}

func (f fetchResult) perSecond() float64 { return perSecond(f.requests, f.took) }

// fetch repeats the requests in turn on this many connections until the time is over, and checks
// every byte. It has its own small HTTP client, because a full one takes as much processor time as
// the servers and hides their differences.
func fetch(b *testing.B, address string, connections int, all []fetchSpec,
	howLong time.Duration) fetchResult {
	b.Helper()
	var requests, received atomic.Int64
	var g errgroup.Group
	began := time.Now()
	until := began.Add(howLong)
	for range connections {
		g.Go(func() error {
			c, err := dialRaw(address, 4<<10)
			if err != nil {
				return err
			}
			defer c.conn.Close()
			c.buffer = make([]byte, 256<<10)
			for i := 0; ; i++ {
				f := all[i%len(all)]
				if err := c.roundTrip(f); err != nil {
					return fmt.Errorf("GET %s%s: %w", f.host, f.path, err)
				}
				received.Add(int64(cmp.Or(f.rangeOf, len(f.content))))
				requests.Add(1)
				if time.Now().After(until) {
					return nil
				}
			}
		})
	}
	err := g.Wait()
	took := time.Since(began)
	if err != nil {
		b.Fatalf("%s on %d connections: %v", address, connections, err)
	}
	return fetchResult{requests: int(requests.Load()), bytes: received.Load(), took: took}
}

// rawClient is a persistent connection.
type rawClient struct {
	conn    net.Conn
	in      *bufio.Reader
	request []byte
	buffer  []byte
}

// dialRaw connects to host:port, with a read buffer of this size.
func dialRaw(address string, buffered int) (*rawClient, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	return &rawClient{conn: conn, in: bufio.NewReaderSize(conn, buffered)}, nil
}

// roundTrip sends one request and checks the response.
func (c *rawClient) roundTrip(f fetchSpec) error {
	c.request = fmt.Appendf(c.request[:0], "GET %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: bench\r\n%s",
		f.path, f.host, f.header)
	status, want := "200", f.content
	if f.rangeOf > 0 {
		from := rand.IntN(len(f.content) - f.rangeOf)
		status, want = "206", f.content[from:from+f.rangeOf]
		c.request = fmt.Appendf(c.request, "Range: bytes=%d-%d\r\n", from, from+f.rangeOf-1)
	}
	if _, err := c.conn.Write(append(c.request, "\r\n"...)); err != nil {
		return err
	}
	length, err := c.head(status)
	if err != nil {
		return err
	}
	if length != len(want) {
		return fmt.Errorf("got an answer of %d bytes, want %d", length, len(want))
	}
	return c.body(want)
}

// head reads the status and headers, and returns the length of the body.
func (c *rawClient) head(status string) (length int, err error) {
	length = -1
	for first := true; ; first = false {
		raw, err := c.in.ReadSlice('\n')
		if err != nil {
			return 0, err
		}
		line := strings.TrimSuffix(string(raw), "\r\n")
		switch name, value, _ := strings.Cut(line, ":"); {
		case line == "":
			return length, nil
		case first && !strings.HasPrefix(line, "HTTP/1.1 "+status):
			return 0, fmt.Errorf("%w: %s", errStatus, line)
		case strings.EqualFold(name, "Content-Length"):
			if length, err = strconv.Atoi(strings.TrimSpace(value)); err != nil {
				return 0, err
			}
		}
	}
}

var errWrongBytes = errors.New("the answer differs from the file")

// body reads the body and compares it with want.
func (c *rawClient) body(want []byte) error {
	for len(want) > 0 {
		n, err := c.in.Read(c.buffer[:min(len(c.buffer), len(want))])
		if err != nil {
			return errors.Join(err, io.ErrUnexpectedEOF)
		}
		if !bytes.Equal(c.buffer[:n], want[:n]) {
			return errWrongBytes
		}
		want = want[n:]
	}
	return nil
}
