package upload

import (
	"bytes"
	"errors"
	"fmt"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// countingClient is the receiver of a response.
type countingClient struct {
	*httptest.ResponseRecorder
	reading chan struct{} // writes wait until it is closed; nil: they do not
	err     error

	mu              sync.Mutex
	writes, flushes int
	sent            string // the body at the last flush
}

func newCountingClient() *countingClient {
	return &countingClient{ResponseRecorder: httptest.NewRecorder()}
}

func (c *countingClient) Write(p []byte) (int, error) {
	if c.reading != nil {
		<-c.reading
	}
	if c.err != nil {
		return 0, c.err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writes++
	return c.ResponseRecorder.Write(p)
}

func (c *countingClient) Flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flushes++
	c.sent = c.Body.String()
}

func (c *countingClient) received() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sent
}

// Lines that are ready together are sent together, and large writes keep their place among them.
func TestCostOfAList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, want := newCountingClient(), new(bytes.Buffer)
		relay := NewBlockingRelay(client)
		for i := range 10_000 {
			line := fmt.Sprintln("line", i)
			if i == 5000 {
				line = strings.Repeat(line, blockingBytes)
			}
			want.WriteString(line)
			fmt.Fprint(relay, line)
			relay.Flush()
		}
		relay.Close()
		if !bytes.Equal(client.Body.Bytes(), want.Bytes()) || client.writes > 8 || client.flushes > 0 {
			t.Errorf("got %d of %d bytes in %d writes and %d flushes", client.Body.Len(), want.Len(),
				client.writes, client.flushes)
		}
	})
}

// Flushed output arrives after flushDelay, whether or not more keeps coming, and before an abort.
func TestRelaySendsSlowStreams(t *testing.T) {
	for _, pause := range []time.Duration{flushDelay / 4, 10 * flushDelay} {
		synctest.Test(t, func(t *testing.T) {
			client := newCountingClient()
			relay := NewBlockingRelay(client)
			for written := 1; written <= 20; written++ {
				fmt.Fprint(relay, ".")
				relay.Flush()
				<-time.After(pause)
				synctest.Wait()
				if waiting := written - len(client.received()); waiting > int(flushDelay/pause) {
					t.Fatalf("with pauses of %s, %d of %d writes wait", pause, waiting, written)
				}
			}
			fmt.Fprint(relay, "last")
			relay.Flush()
			relay.Abort()
			if got := client.received(); !strings.HasSuffix(got, "last") {
				t.Errorf("before the abort, the client got %q", got)
			}
		})
	}
}

// A blocking relay keeps little for a client that does not read, and reports one that has left.
func TestBlockingRelayWaitsForItsClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := newCountingClient()
		client.reading, client.err = make(chan struct{}), errors.New("the client has left")
		relay := NewBlockingRelay(client)
		defer relay.Close()
		var taken int
		var failure error
		var handler sync.WaitGroup
		handler.Go(func() {
			for ; failure == nil && taken < 10*blockingBytes; taken += 100 {
				_, failure = relay.Write(make([]byte, 100))
			}
		})
		synctest.Wait()
		close(client.reading)
		handler.Wait()
		_, later := relay.Write([]byte("."))
		if taken > 2*blockingBytes || !errors.Is(failure, client.err) || !errors.Is(later, client.err) {
			t.Errorf("it took %d bytes, and then failed with %v and %v", taken, failure, later)
		}
	})
}
