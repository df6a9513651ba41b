package borrow

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
)

// watchEvery is the interval at which a session checks that its lender still answers.
const watchEvery = time.Second

// ErrLost reports a lender that does not answer, or does not lend.
var ErrLost = httperr.With(http.StatusServiceUnavailable,
	errors.New("a member that should store the content does not answer; try again"))

// session is the connection to one lender. It carries one order at a time.
type session struct {
	lender  peer.ID
	orders  *gob.Encoder
	replies *gob.Decoder
	close   func()
}

// dial opens a session, which ends with ctx at the latest. The caller calls its close.
func dial(ctx context.Context, o Options, lender peer.ID) (*session, error) {
	ctx, cancel := context.WithCancel(ctx)
	body, orders := io.Pipe()
	var watching sync.WaitGroup
	watching.Go(func() {
		for syncs.Sleep(ctx, watchEvery) && o.Alive(lender) {
		}
		cancel()
		_ = body.CloseWithError(ctx.Err()) // never fails
	})
	s := &session{lender: lender, orders: gob.NewEncoder(orders), close: func() {
		cancel()
		watching.Wait()
	}}
	replies, err := s.request(ctx, o.Transport, body)
	if err != nil {
		s.close()
		return nil, s.lost(err)
	}
	s.replies = gob.NewDecoder(replies)
	return s, nil
}

// request returns the body of the lender's response. The end of ctx closes it.
func (s *session) request(ctx context.Context, t http.RoundTripper,
	body io.Reader) (io.Reader, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.lender.String()+Path,
		body)
	if err != nil {
		return nil, err
	}
	resp, err := t.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, errors.New(resp.Status)
	}
	return resp.Body, nil
}

// ask sends an order and waits for its reply. The end of ctx ends the whole session.
func (s *session) ask(ctx context.Context, o order) (r reply, err error) {
	defer context.AfterFunc(ctx, s.close)()
	err = s.orders.Encode(o)
	if err == nil {
		err = s.replies.Decode(&r)
	}
	switch {
	case ctx.Err() != nil:
		return reply{}, ctx.Err()
	case err != nil:
		return reply{}, s.lost(err)
	case r.err() != nil:
		return r, fmt.Errorf("on peer %s: %w", s.lender, r.err())
	}
	return r, nil
}

// lost does not wrap the cause, because a reader of an upload could mistake it for its own end.
func (s *session) lost(cause error) error {
	return fmt.Errorf("%w (peer %s: %v)", ErrLost, s.lender, cause)
}
