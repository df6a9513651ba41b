// Package member lets the private APIs respond for the whole cluster. It forwards requests that
// name a peer, reports the peers that are missing from a response, and caches surveys of all
// members.
//
// Members trust each other. The peer that a client connects to authorizes its requests.
//
// Start reading at [Address]. Package ask implements the queries between members.
package member

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/ask"
)

// Peers gives access to the members of the cluster.
type Peers = ask.Members

// Routes of the REST API that a peer also serves to other members.
const (
	ConsensusPath = "/health/consensus"
	VerifyPath    = "/ipfs/verify"
)

// Everyone lists the members: this peer first, then the others by ID.
func Everyone(ctx context.Context, peers Peers) ([]peer.ID, error) {
	names, err := peers.Names(ctx)
	if err != nil {
		return nil, err
	}
	delete(names, peers.ID())
	return append([]peer.ID{peers.ID()}, slices.Sorted(maps.Keys(names))...), nil
}

// Others lists the other members, except those that the request of ctx has found unreachable.
func Others(ctx context.Context, peers Peers) ([]peer.ID, error) {
	ids, err := Everyone(ctx, peers)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(ids[1:], func(id peer.ID) bool { return isMissing(ctx, id) }), nil
}

// surveyTimeout is the time limit for an answer. Members answer from memory.
const surveyTimeout = 1500 * time.Millisecond

// Survey asks all members the same question and caches their answers. Members must answer without
// asking others. It is safe for concurrent use.
type Survey[T any] struct {
	question *ask.Question[struct{}, T]
	maxAge   time.Duration

	mu   sync.Mutex // held while members are asked, so that concurrent calls share the answers
	last Answers[T]
}

// Answers are the members' answers, sorted by name.
type Answers[T any] struct {
	At  time.Time
	All []Answer[T]
}

// Answer is the answer of one member.
type Answer[T any] = ask.Answer[T]

// NewSurvey makes a survey whose answers stay cached for maxAge. self returns this peer's answer.
func NewSurvey[T any](peers Peers, path string, maxAge time.Duration,
	self func(context.Context) (T, error)) *Survey[T] {
	answer := func(ctx context.Context, _ struct{}) (T, error) { return self(ctx) }
	return &Survey[T]{question: ask.New(peers, path, surveyTimeout, answer), maxAge: maxAge}
}

// Ask returns the answers of all members. It fails only if this peer cannot list the members.
func (s *Survey[T]) Ask(ctx context.Context) (Answers[T], error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if age := time.Since(s.last.At); age >= 0 && age < s.maxAge {
		return s.last, nil
	}
	// Concurrent calls wait for these answers, so they do not depend on the first caller's context.
	all, err := s.question.All(context.WithoutCancel(ctx), struct{}{})
	if err != nil {
		return Answers[T]{}, err
	}
	s.last = Answers[T]{At: time.Now(), All: all}
	return s.last, nil
}
