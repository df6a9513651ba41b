package syncs

import (
	"context"
	"errors"
	"testing"
)

func TestSendEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	out := make(chan string, 1)
	if err := Send(ctx, out, "first"); err != nil || <-out != "first" {
		t.Errorf("a value that is wanted: %v", err)
	}
	cancel()
	if err := Send(ctx, make(chan string), "second"); !errors.Is(err, context.Canceled) {
		t.Errorf("a value that nobody reads: %v", err)
	}
}
