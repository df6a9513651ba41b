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
	question *Question[struct{}, T]
	maxAge   time.Duration

	mu   sync.Mutex // held while members are asked, so that concurrent calls share the answers
	last Answers[T]
}

// Answers are the members' answers, sorted by name.
type Answers[T any] struct {
	At  time.Time
	All []Answer[T]
}

// NewSurvey makes a survey whose answers stay cached for maxAge, or until the members change. The
// function self returns this peer's own answer.
func NewSurvey[T any](peers Members, path string, maxAge time.Duration,
	self func(context.Context) (T, error)) *Survey[T] {
	answer := func(ctx context.Context, _ struct{}) (T, error) { return self(ctx) }
	return &Survey[T]{question: NewQuestion(peers, path, surveyTimeout, answer), maxAge: maxAge}
}

// Ask returns the answers of all members. It fails only if this peer cannot list the members.
func (s *Survey[T]) Ask(ctx context.Context) (Answers[T], error) {
	// Ignore the cancellation of ctx, because other callers share the answers that this call collects.
	ctx = context.WithoutCancel(ctx)
	names, err := s.question.members.MemberNames(ctx)
	if err != nil {
		return Answers[T]{}, fmt.Errorf("list the members: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if age := time.Since(s.last.At); age >= 0 && age < s.maxAge && s.last.areFrom(names) {
		return s.last, nil
	}
	all, err := s.question.All(ctx, struct{}{})
	if err != nil {
		return Answers[T]{}, err
	}
	s.last = Answers[T]{At: time.Now(), All: all}
	return s.last, nil
}

// areFrom reports whether the answers are those of exactly the given members.
func (a Answers[T]) areFrom(members map[peer.ID]string) bool {
	return len(members) == len(a.All) && !slices.ContainsFunc(a.All, func(one Answer[T]) bool {
		_, isMember := members[one.ID]
		return !isMember
	})
}
