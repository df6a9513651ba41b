package exchange

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// coldTimeout bounds the read of a cold block for a member, which waits a little longer.
const coldTimeout = 10 * time.Second

// replyToFailure returns the reply after a failed read or lookup. Unless the block is unreadable or
// slow, it counts as absent, because the member may get it elsewhere.
func replyToFailure(err error) (reply, error) {
	switch {
	case errors.Is(err, context.Canceled):
		return reply{}, err
	case !errors.Is(err, packs.ErrCannotRead) && !errors.Is(err, context.DeadlineExceeded):
		return reply{kind: replyAbsent}, nil
	}
	return reply{kind: replyCannotRead}, nil
}

// coldRead is the running read for one request.
type coldRead struct {
	cost  int64
	done  chan struct{} // closed when reply or err is set
	reply reply
	err   error
}

// serveCold serves a stream whose first request is for a cold block, until the stream ends. It
// reads the blocks of all waiting requests concurrently, and replies in order.
func (s *server) serveCold(stream network.Stream, in *bufio.Reader, out *bufio.Writer,
	first request) error {
	var reads sync.WaitGroup
	defer reads.Wait()
	both, ctx := errgroup.WithContext(s.ctx)
	memory := semaphore.NewWeighted(maxInflightBytes)
	queue := make(chan *coldRead, maxInflightBytes/minRequestCost) // memory keeps it from filling
	both.Go(func() (err error) {
		defer close(queue)
		for r := first; err == nil; r, err = readRequest(in) {
			if r.kind != kindGetCold {
				return fmt.Errorf("%w: request of kind %d among cold ones", errMalformed, r.kind)
			}
			size, _ := s.blocks.GetSize(ctx, r.cid) // the read reports a failure
			read := &coldRead{cost: costOf(int64(size)), done: make(chan struct{})}
			if err := memory.Acquire(ctx, read.cost); err != nil {
				return err
			}
			queue <- read
			reads.Go(func() { s.readCold(ctx, r, read) })
		}
		return err
	})
	both.Go(func() error {
		for read := range queue {
			if err := sendCold(stream, out, read); err != nil {
				_ = stream.Reset() // ends the wait for further requests
				return err
			}
			memory.Release(read.cost)
		}
		return nil
	})
	return both.Wait()
}

func (s *server) readCold(ctx context.Context, r request, to *coldRead) {
	defer close(to.done)
	ctx, cancel := context.WithTimeout(ctx, coldTimeout)
	defer cancel()
	to.reply, to.err = s.readBlock(ctx, r.cid)
}

func sendCold(stream network.Stream, out *bufio.Writer, read *coldRead) error {
	<-read.done
	if read.err != nil {
		return read.err
	}
	if err := sendReply(stream, out, read.reply); err != nil {
		return err
	}
	return out.Flush()
}
