package streamrpc

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"reflect"
	"syscall"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/fuzztest"
)

// Members of other releases depend on these bytes.
func TestWireFormat(t *testing.T) {
	kind, body := failureFrame(syscall.ENOSPC)
	for want, f := range map[string]frame{
		"\x01\xac\x02\x05\x02do\x017": {kindCall, 300, callBody("do", JSON[int](), 7)},

		"\x06\x01\x21\x17no space left on device\x07no_room\x00": {kind, 1, body},
	} {
		if got := string(f.append(nil)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// scriptedStream delivers fixed bytes, and discards all writes.
type scriptedStream struct {
	network.Stream // nil
	in             io.Reader
}

func (s scriptedStream) Read(p []byte) (int, error)     { return s.in.Read(p) }
func (scriptedStream) Write(p []byte) (int, error)      { return len(p), nil }
func (scriptedStream) SetWriteDeadline(time.Time) error { return nil }
func (scriptedStream) Reset() error                     { return nil }
func (scriptedStream) Conn() network.Conn               { return anonymousConn{} }

type anonymousConn struct{ network.Conn }

func (anonymousConn) RemotePeer() peer.ID { return "" }

// FuzzFrames checks that a frame is refused or reads the same after it is written again, and that
// no input makes either end of a stream panic or hang.
func FuzzFrames(f *testing.F) {
	kind, body := failureFrame(syscall.ENOSPC)
	fuzztest.Add(f, frame{kind, 1, body}.append(frame{kindPart, 1, []byte("part")}.append(nil)))
	fuzztest.Add(f, frame{kindReply, 1, nil}.append(frame{kindRefusal, 1, nil}.append(nil)))
	for _, name := range []string{"m", "f", "unknown"} {
		first := frame{kindCall, 1, callBody(name, JSON[int](), 7)}.append(nil)
		fuzztest.Add(f, frame{kindCancel, 1, nil}.append(frame{kindCredit, 1, nil}.append(first)))
	}
	fuzztest.Add(f, []byte("\x01\x01\xff\xff\xff\xff\x0f"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if first, err := readFrame(bufio.NewReader(bytes.NewReader(raw))); err == nil {
			again, err := readFrame(bufio.NewReader(bytes.NewReader(first.append(nil))))
			if err != nil || !reflect.DeepEqual(first, again) {
				t.Errorf("%+v became %+v, %v", first, again, err)
			}
		}
		if readFailure(raw) == nil {
			t.Error("a failure is no error")
		}
		serveScript(t, raw)
		c := newClient(t.Context(), scriptedStream{in: bytes.NewReader(raw)})
		sent, err := c.begin(t.Context(), nil)
		c.run()
		for done := false; !done && err == nil; {
			_, done, err = sent.next(t.Context())
		}
	})
}

func serveScript(t *testing.T, raw []byte) {
	e := NewEndpoint(t.Context(), nil, "")
	NewMethod(e, "m", JSON[int](), Empty(),
		func(ctx context.Context, _ peer.ID, _ int) (struct{}, error) {
			<-ctx.Done()
			return struct{}{}, nil
		})
	NewFeed(e, "f", JSON[int](), 0, func(_ context.Context, _ int, w io.Writer) error {
		_, err := w.Write(make([]byte, 2*feedWindow))
		return err
	})
	e.serve(scriptedStream{in: bytes.NewReader(raw)})
	e.running.Close()
}
