package raftguard

import (
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// raft's keys in its stable store.
const (
	keyCurrentTerm   = "CurrentTerm"
	keyVoteTerm      = "LastVoteTerm"
	keyVoteCandidate = "LastVoteCand"
)

// TermStore is raft's stable store with two more guarantees.
//
// This peer's term never decreases. If it went back from term 4 to 3, the peer could vote a second
// time in both terms. Upstream: raft's processHeartbeat runs appendEntries in parallel with the
// main loop, so that a slow disk does not delay heartbeats. A heartbeat of term n that arrives
// while the main loop moves from n to n+1 sets the term back to n. Here the two are mutually
// exclusive: the term does not rise while a heartbeat is handled, and only heartbeats of the
// current term bypass the main loop.
//
// A vote is never half stored. Upstream: raft's persistVote stores the term and then the candidate.
// If the peer dies in between, the previous candidate gets a vote that requestVote mistakes for a
// repeat, without checking the candidate's log. TermStore stores the candidate first, so a crash
// leaves an old term instead.
type TermStore struct {
	raft.StableStore
	changing chan struct{} // a lock, held while the term rises or a heartbeat is handled
	current  atomic.Uint64
	vote     uint64 // the term of a vote, held back until Set has stored the vote's candidate
}

// NewTermStore reads the current term from s. raft must then use s only through the result.
func NewTermStore(s raft.StableStore) (*TermStore, error) {
	current, err := s.GetUint64([]byte(keyCurrentTerm))
	if err != nil {
		return nil, fmt.Errorf("read raft's term: %w", err)
	}
	t := &TermStore{StableStore: s, changing: make(chan struct{}, 1)}
	t.current.Store(current)
	return t, nil
}

// SetUint64 implements raft.StableStore. raft stores the term before it acts on it.
func (t *TermStore) SetUint64(key []byte, value uint64) error {
	switch string(key) {
	case keyCurrentTerm:
		return t.set(value)
	case keyVoteTerm:
		t.vote = value
		return nil
	}
	return t.StableStore.SetUint64(key, value)
}

// Set implements raft.StableStore.
func (t *TermStore) Set(key, value []byte) error {
	if err := t.StableStore.Set(key, value); err != nil || string(key) != keyVoteCandidate {
		return err
	}
	return t.StableStore.SetUint64([]byte(keyVoteTerm), t.vote)
}

func (t *TermStore) set(value uint64) error {
	switch current := t.current.Load(); {
	case value == current:
		// Do not take the lock t.changing: raft stores the unchanged term while it handles a heartbeat,
		// and the lock is already held then.
		return nil
	case value < current:
		return fmt.Errorf("raft would go back from term %d to %d", current, value)
	}
	t.changing <- struct{}{}
	defer func() { <-t.changing }()
	if err := t.StableStore.SetUint64([]byte(keyCurrentTerm), value); err != nil {
		return err
	}
	t.current.Store(value)
	return nil
}

// whileCurrent calls handle and returns true if term is the current term. The term cannot change
// until handle returns.
func (t *TermStore) whileCurrent(term uint64, handle func()) bool {
	t.changing <- struct{}{}
	defer func() { <-t.changing }()
	if term != t.current.Load() {
		return false
	}
	handle()
	return true
}
