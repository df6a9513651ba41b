package client

import (
	"context"

	"github.com/underlay/underlay/api"
)

// StartMove begins a move: an adoption of content from another system, or an export. It does not
// wait for the move to finish. If the same request is still running, it returns that move.
func (c *Client) StartMove(ctx context.Context, r api.MoveRequest) (api.MoveStatus, error) {
	return call[api.MoveStatus](ctx, c, route("POST /moves").withBody(r))
}

// Moves returns the moves of all members, latest first.
func (c *Client) Moves(ctx context.Context) ([]api.MoveStatus, error) {
	return call[[]api.MoveStatus](ctx, c, route("GET /moves"))
}

// Move returns the progress of a move.
func (c *Client) Move(ctx context.Context, id string) (api.MoveStatus, error) {
	return call[api.MoveStatus](ctx, c, route("GET /moves/{}", id))
}

// StopMove stops a move. Starting it again resumes it.
func (c *Client) StopMove(ctx context.Context, id string) (api.MoveStatus, error) {
	return call[api.MoveStatus](ctx, c, route("DELETE /moves/{}", id))
}

// MoveProblems calls f for each item that a move could not transfer.
func (c *Client) MoveProblems(ctx context.Context, id string,
	f func(api.MoveProblem) error) error {
	return stream(ctx, c, route("GET /moves/{}/problems", id), f)
}
