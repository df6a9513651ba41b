package exchange

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"golang.org/x/time/rate"
)

// countingExchange counts new sessions, and finds no blocks.
type countingExchange struct {
	exchange.SessionExchange
	begun int
}

var errNothing = errors.New("nothing")

func (c *countingExchange) NewSession(context.Context) exchange.Fetcher {
	c.begun++
	return c
}

func (c *countingExchange) GetBlock(context.Context,
	cid.Cid) (blocks.Block, error) {
	return nil, errNothing
}

func TestSessionsBeginAtABoundedPace(t *testing.T) {
	stock := &countingExchange{}
	paced := &Exchange{members: new(members), bitswap: stock,
		wantLimiter: newWantLimiter(), idleSessions: new(sessionPool),
		orphans:        newOrphanSweeper(nil, nil),
		sessionLimiter: newTokenBucket(rate.Every(time.Hour), 3)}
	ask := func(f exchange.Fetcher) error {
		_, err := f.GetBlock(t.Context(), cid.Undef)
		return err
	}
	unused := paced.NewSession(t.Context())
	for range 3 {
		session := paced.NewSession(t.Context())
		for range 10 {
			if err := ask(session); !errors.Is(err, errNothing) {
				t.Fatal(err)
			}
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := unused.GetBlock(ctx, cid.Undef); err == nil || errors.Is(err, errNothing) {
		t.Errorf("a fourth session: %v", err)
	}
	if _, err := paced.GetBlock(ctx, cid.Undef); err == nil || errors.Is(err, errNothing) {
		t.Errorf("a block without a session: %v", err)
	}
	if stock.begun != 3 {
		t.Errorf("%d sessions have begun", stock.begun)
	}
}

// overdueContext is a context whose deadline has passed, but whose timer has not fired yet.
type overdueContext struct{ context.Context }

func (overdueContext) Deadline() (time.Time, bool) {
	return time.Now().Add(-time.Millisecond), true
}

// Clients compare the text of the error with kubo's.
func TestWaitForATurnEndsWithTheContext(t *testing.T) {
	fetchers := map[string]func(*Exchange) exchange.Fetcher{
		"one call":  func(x *Exchange) exchange.Fetcher { return x },
		"a session": func(x *Exchange) exchange.Fetcher { return x.NewSession(t.Context()) },
	}
	for name, fetcher := range fetchers {
		t.Run(name, func(t *testing.T) {
			paced := &Exchange{members: new(members), bitswap: &countingExchange{},
				wantLimiter: newWantLimiter(), idleSessions: new(sessionPool),
				orphans:        newOrphanSweeper(nil, nil),
				sessionLimiter: newTokenBucket(rate.Every(time.Hour), 1)}
			if _, err := fetcher(paced).GetBlock(overdueContext{t.Context()}, cid.Undef); err != errNothing {
				t.Errorf("with a free turn: %v, want the answer of the network", err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
			defer cancel()
			if _, err := fetcher(paced).GetBlock(ctx, cid.Undef); err != context.DeadlineExceeded {
				t.Errorf("one block without a turn: %v", err)
			}
			found, err := fetcher(paced).GetBlocks(ctx, []cid.Cid{cid.Undef})
			if err != nil || <-found != nil {
				t.Errorf("several blocks without a turn: %v, want a closed channel", err)
			}
		})
	}
}
