package client

import (
	"context"
	"net/http"
	"net/url"

	wire "github.com/underlay/underlay/api"
)

// StartMove begins an adoption or an export on the peer, and does not wait for its end. If the same
// request still runs, it returns that move.
func (c *Client) StartMove(ctx context.Context,
	r wire.MoveRequest) (m wire.MoveStatus, err error) {
	return m, c.callWith(ctx, http.MethodPost, "/moves", r, &m)
}

// Moves returns the moves of all members, latest first.
func (c *Client) Moves(ctx context.Context) (all []wire.MoveStatus, err error) {
	return all, c.call(ctx, http.MethodGet, "/moves", nil, &all)
}

// Move returns the progress of a move.
func (c *Client) Move(ctx context.Context, id string) (m wire.MoveStatus, err error) {
	return m, c.call(ctx, http.MethodGet, "/moves/"+url.PathEscape(id), nil, &m)
}

// StopMove ends a move. Starting it again continues it.
func (c *Client) StopMove(ctx context.Context, id string) (m wire.MoveStatus, err error) {
	return m, c.call(ctx, http.MethodDelete, "/moves/"+url.PathEscape(id), nil, &m)
}

// MoveProblems calls f for everything that a move has left behind.
func (c *Client) MoveProblems(ctx context.Context, id string,
	f func(wire.MoveProblem) error) error {
	return stream(ctx, c, http.MethodGet, "/moves/"+url.PathEscape(id)+"/problems", nil, f)
}
