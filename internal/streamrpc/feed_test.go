package streamrpc_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/streamrpc"
)

func (r *rig) openFeed(ctx context.Context, t *testing.T) io.Reader {
	t.Helper()
	feed, err := r.caller.feed.Open(ctx, r.serverHost.ID(), "")
	if err != nil {
		t.Fatal(err)
	}
	return feed
}

// All bytes arrive before the end of a feed, and only a whole feed ends with io.EOF.
func TestEndOfAFeed(t *testing.T) {
	data := make([]byte, 3<<20+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // it never fails
	for name, c := range map[string]struct {
		end  func(context.Context, *rig) error
		want error
	}{
		"success": {func(context.Context, *rig) error { return nil }, nil},
		"failure": {func(context.Context, *rig) error { return syscall.ENOSPC }, syscall.ENOSPC},
		"silence": {func(ctx context.Context, _ *rig) error {
			<-ctx.Done()
			return nil
		}, context.DeadlineExceeded},
		"lost stream": {func(_ context.Context, r *rig) error {
			<-time.After(time.Second)
			r.net.Disconnect(r.host.ID(), r.serverHost.ID())
			return nil
		}, streamrpc.ErrLost},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(t *testing.T, r *rig) {
				r.write = func(ctx context.Context, w io.Writer) error {
					if _, err := w.Write(data); err != nil {
						return err
					}
					return c.end(ctx, r)
				}
				got, err := io.ReadAll(r.openFeed(t.Context(), t))
				if !bytes.Equal(got, data) || !errors.Is(err, c.want) {
					t.Errorf("got %d of %d bytes and %v, want %v", len(got), len(data), err, c.want)
				}
			})
		})
	}
}

func TestUnreadFeedStopsOnlyItsWriter(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		var written atomic.Int64
		ended := make(chan error, 1)
		r.write = func(_ context.Context, w io.Writer) (err error) {
			for err == nil {
				_, err = w.Write(make([]byte, 1000))
				written.Add(1000)
			}
			ended <- err
			return err
		}
		r.mustCall(t, "")
		ctx, cancel := context.WithCancel(t.Context())
		r.openFeed(ctx, t)
		pass(time.Second)
		if r.mustCall(t, "beside the feed"); written.Load() > 256<<10 || r.host.opened.Load() != 1 {
			t.Errorf("%d unread bytes, on %d streams", written.Load(), r.host.opened.Load())
		}
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("the writer ended with %v", err)
		}
	})
}
