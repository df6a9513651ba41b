package readahead

import (
	"context"
	"errors"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/semaphore"

	"github.com/underlay/underlay/internal/callopts"
)

// The limits of a service, for all its users together.
const (
	maxTickets = 4 * WindowBlocks
	// maxBacklog bounds the bytes that have arrived for tickets, and are not stored yet.
	maxBacklog = 4 * WindowBytes
	// maxLinks bounds the links that readers remember, at about 400 bytes each.
	maxLinks = 4 * maxPlanned
)

// ErrDropped reports that a block has arrived for a ticket while too many others were waiting for
// the store.
var ErrDropped = errors.New("the block was dropped because the store is busy")

// Service reads ahead for many readers, within common limits. Any goroutine may use it.
type Service struct {
	// Blocks is the block service for the contexts of readers and tickets.
	Blocks blockservice.BlockService

	cold                    Cold // may be nil
	tickets, backlog, links *semaphore.Weighted
}

// Cold knows the stored blocks whose reads are slow. coldread.Reads implements it.
type Cold interface {
	IsCold(cid.Cid) bool
	// Hint starts to read a block without waiting, or returns false if it must be repeated later.
	Hint(context.Context, cid.Cid) bool
}

// New returns a service that reads from the store and the exchange of another block service. cold
// may be nil.
func New(from blockservice.BlockService, cold Cold) *Service {
	return &Service{Blocks: observe(from), cold: cold, tickets: semaphore.NewWeighted(maxTickets),
		backlog: semaphore.NewWeighted(maxBacklog), links: semaphore.NewWeighted(maxLinks)}
}

// With returns a service for other blocks, which shares the limits of s.
func (s *Service) With(from blockservice.BlockService, cold Cold) *Service {
	other := *s
	other.Blocks, other.cold = observe(from), cold
	return &other
}

func (s *Service) isCold(c cid.Cid) bool { return s.cold != nil && s.cold.IsCold(c) }

// callOptions travel in a context, because boxo's block service is between a caller and the store.
// At most one field is set.
type callOptions struct {
	reader *Reader
	ticket *Ticket
}

func optionsOf(ctx context.Context) callOptions { return callopts.Of[callOptions](ctx) }

// Ticket permits the fetch of one missing block beyond its caller's own limit on memory. The size
// of a block is unknown until it arrives, so such a fetch may fail with [ErrDropped].
type Ticket struct {
	service  *Service
	size     int64 // of the block, once it has arrived
	reserved int64 // share of Service.backlog
}

// NewTicket returns a ticket, which the caller releases, or nil if all are in use.
func (s *Service) NewTicket() *Ticket {
	if !s.tickets.TryAcquire(1) {
		return nil
	}
	return &Ticket{service: s}
}

// Context returns the context for the ticket's fetch.
func (t *Ticket) Context(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { *o = callOptions{ticket: t} })
}

// Release returns the ticket, after the caller has finished with its block.
func (t *Ticket) Release() {
	t.service.backlog.Release(t.reserved)
	t.service.tickets.Release(1)
}

// admit reports whether an arrived block may stay in memory.
func (t *Ticket) admit(size int) bool {
	t.size = int64(size)
	if !t.service.backlog.TryAcquire(t.size) {
		return false
	}
	t.reserved += t.size
	return true
}
