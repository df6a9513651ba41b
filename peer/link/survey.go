package link

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// surveyTimeout is the time limit for a member's reply. It is short, because members reply from
// memory.
const surveyTimeout = 1500 * time.Millisecond

// Survey calls one method on all members and caches their replies. Members must reply without
// calling others. It is safe for concurrent use.
type Survey[T any] struct {
	method *Method[struct{}, T]
	maxAge time.Duration

	mu   sync.Mutex // held while members are called, so that concurrent calls share the replies
	last Replies[T]
}

// Replies are the members' replies, sorted by name.
type Replies[T any] struct {
	At  time.Time
	All []Reply[T]
}

// NewSurvey makes a survey whose replies stay cached for maxAge, or until the members change. The
// function self returns this peer's own reply.
func NewSurvey[T any](peers Members, path string, maxAge time.Duration,
	self func(context.Context) (T, error)) *Survey[T] {
	handle := func(ctx context.Context, _ struct{}) (T, error) { return self(ctx) }
	return &Survey[T]{method: NewMethod(peers, path, surveyTimeout, handle), maxAge: maxAge}
}

// Collect returns the replies of all members. It fails only if this peer cannot list the members.
func (s *Survey[T]) Collect(ctx context.Context) (Replies[T], error) {
	// Ignore the cancellation of ctx, because other callers share the replies that this call collects.
	ctx = context.WithoutCancel(ctx)
	names, err := s.method.members.MemberNames(ctx)
	if err != nil {
		return Replies[T]{}, fmt.Errorf("list the members: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if age := time.Since(s.last.At); age >= 0 && age < s.maxAge && s.last.areFrom(names) {
		return s.last, nil
	}
	all, err := s.method.CallAll(ctx, struct{}{})
	if err != nil {
		return Replies[T]{}, err
	}
	s.last = Replies[T]{At: time.Now(), All: all}
	return s.last, nil
}

// areFrom reports whether the replies are those of exactly the given members.
func (r Replies[T]) areFrom(members map[peer.ID]string) bool {
	return len(members) == len(r.All) && !slices.ContainsFunc(r.All, func(one Reply[T]) bool {
		_, isMember := members[one.ID]
		return !isMember
	})
}
