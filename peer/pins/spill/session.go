package spill

import (
	"context"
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

// watchInterval is the interval at which a session checks that its target still replies.
const watchInterval = time.Second

// ErrTargetLost reports a spill target that does not reply, or refuses the session.
var ErrTargetLost = httperr.With(http.StatusServiceUnavailable,
	errors.New("a member that should store the content does not answer; try again"))

// session is the connection to one spill target. It carries one command at a time.
type session struct {
	member   peer.ID
	messages messages
	close    func()
}

// dial opens a session, unless the context "opening" ends first. The session ends with the request
// at the latest. The caller calls its close.
func (sp *Spiller) dial(opening context.Context, target peer.ID) (*session, error) {
	ctx, cancel := context.WithCancel(sp.request)
	defer context.AfterFunc(opening, cancel)()
	body, commands := io.Pipe()
	var watching sync.WaitGroup
	watching.Go(func() {
		for syncs.Sleep(ctx, watchInterval) && sp.o.Alive(target) {
		}
		cancel()
		_ = body.CloseWithError(ctx.Err()) // CloseWithError always returns nil
	})
	s := &session{member: target, close: func() {
		cancel()
		watching.Wait()
	}}
	resp, err := s.request(ctx, sp.o.Transport, body)
	if err != nil {
		s.close()
		return nil, s.lost(err)
	}
	s.messages = newMessages(resp.Body, commands)
	return s, nil
}

// request returns the spill target's response. The end of ctx closes its body.
func (s *session) request(ctx context.Context, t http.RoundTripper,
	body io.Reader) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.member.String()+Path,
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
	return resp, nil
}

// call sends a command and waits for its reply. The end of ctx ends the whole session.
func (s *session) call(ctx context.Context, cmd command) (r reply, err error) {
	defer context.AfterFunc(ctx, s.close)()
	err = s.messages.writeCommand(cmd)
	if err == nil {
		r, err = s.messages.readReply()
	}
	switch {
	case ctx.Err() != nil:
		return reply{}, ctx.Err()
	case err != nil:
		return reply{}, s.lost(err)
	case r.Error.Unpack() != nil:
		return r, fmt.Errorf("on peer %s: %w", s.member, r.Error.Unpack())
	}
	return r, nil
}

// lost returns ErrTargetLost with the text of its cause. It does not wrap the cause, because the
// reader of an upload could mistake an io.EOF for the end of the upload.
func (s *session) lost(cause error) error {
	return fmt.Errorf("%w (peer %s: %v)", ErrTargetLost, s.member, cause)
}
