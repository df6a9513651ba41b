package link

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// surveyTimeout is the time limit for a member's answer. It is short, because members answer from
// memory.
const surveyTimeout = 1500 * time.Millisecond

// Survey asks all members the same question and caches their answers. Members must answer without
// asking others. It is safe for concurrent use.
type Survey[T any] struct {
	method *Method[struct{}, T]
	maxAge time.Duration

	mu   sync.Mutex // held while members are asked, so that concurrent calls share the answers
	last Replies[T]
}

// Replies are the members' answers, sorted by name.
type Replies[T any] struct {
	At  time.Time
	All []Reply[T]
}

// NewSurvey makes a survey whose answers stay cached for maxAge, or until the members change. The
// function self returns this peer's own answer.
func NewSurvey[T any](peers Members, path string, maxAge time.Duration,
	self func(context.Context) (T, error)) *Survey[T] {
	handle := func(ctx context.Context, _ struct{}) (T, error) { return self(ctx) }
	return &Survey[T]{method: NewMethod(peers, path, surveyTimeout, handle), maxAge: maxAge}
}

// Collect returns the answers of all members. It fails only if this peer cannot list the members.
func (s *Survey[T]) Collect(ctx context.Context) (Replies[T], error) {
	// Ignore the cancellation of ctx, because other callers share the answers that this call collects.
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

// areFrom reports whether the answers are those of exactly the given members.
func (a Replies[T]) areFrom(members map[peer.ID]string) bool {
	return len(members) == len(a.All) && !slices.ContainsFunc(a.All, func(one Reply[T]) bool {
		_, isMember := members[one.ID]
		return !isMember
	})
}
