package coalesce

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func write(t *testing.T, c net.Conn, text string) {
	t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
}

// A read from a pipe returns the bytes of one write.
func TestWaitingWritesShareACall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		c := Writes(near)
		defer c.Close()
		write(t, c, "a")
		synctest.Wait()
		write(t, c, "b")
		write(t, c, "c")
		for _, want := range []string{"a", "bc"} {
			got := make([]byte, 10)
			if n, err := far.Read(got); string(got[:n]) != want {
				t.Errorf("got %q and %v, want %q", got[:n], err, want)
			}
		}
	})
}

// The end is that of TLS, which sets an expired deadline before it closes.
func TestAllBytesArriveBeforeTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		want := make([]byte, 20*bufferSize)
		_, _ = rand.NewChaCha8([32]byte{}).Read(want)
		go func() {
			c, reused := Writes(near), make([]byte, 3*bufferSize)
			random := rand.New(rand.NewPCG(1, 2))
			for rest := want; len(rest) > 0; {
				n := copy(reused[:random.IntN(len(reused))>>random.IntN(12)], rest)
				if _, err := c.Write(reused[:n]); err != nil {
					t.Error(err)
				}
				rest = rest[n:]
			}
			if err := errors.Join(c.SetWriteDeadline(time.Now()), c.Close()); err != nil {
				t.Error(err)
			}
		}()
		if got, err := io.ReadAll(far); !bytes.Equal(got, want) {
			t.Errorf("got %d other bytes and %v, want %d", len(got), err, len(want))
		}
	})
}

func TestBlockedWriteEnds(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(near, far net.Conn) error
		want error
	}{
		"closed here":  {func(near, _ net.Conn) error { return near.Close() }, net.ErrClosed},
		"closed there": {func(_, far net.Conn) error { return far.Close() }, io.ErrClosedPipe},
		"deadline": {func(near, _ net.Conn) error { return near.SetWriteDeadline(time.Now()) },
			os.ErrDeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			pipe, far := net.Pipe()
			near, failed := Writes(pipe), make(chan error, 1)
			go func() {
				_, err := near.Write(make([]byte, 2*bufferSize+1))
				failed <- err
			}()
			synctest.Wait()
			if len(failed) > 0 {
				t.Fatalf("%s: more than two buffers were accepted", name)
			}
			if err := c.end(near, far); err != nil {
				t.Error(err)
			}
			if err := <-failed; !errors.Is(err, c.want) {
				t.Errorf("%s: got %v, want %v", name, err, c.want)
			}
			if _, err := near.Read(make([]byte, 1)); err == nil {
				t.Errorf("%s: the connection is open after a lost write", name)
			}
		})
	}
}
