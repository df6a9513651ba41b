// Package overview describes the state of the whole cluster, as one peer sees it: its members, the
// leader, and all problems with their remedies.
//
// An overview is at most a second old. It needs no leader, and waits only a few seconds for peers
// that do not answer. Concurrent requests share one overview. Its parts may date from slightly
// different moments.
//
// Start reading at [Collector].
package overview

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/link"
)

// maxAge is how long an overview is cached.
const maxAge = time.Second

// Self is this peer.
type Self interface {
	// Vitals returns the state of the peer. It does not wait for other peers.
	Vitals(ctx context.Context) (wire.Vitals, error)
	// Caution returns the reason why no disk may be replaced now, or an empty string.
	Caution(ctx context.Context) string
}

// Collector creates overviews of the cluster. It is safe for concurrent use.
type Collector struct {
	self   Self
	peers  link.Members
	survey *link.Survey[wire.Vitals]
	copies *Counter

	mu   sync.Mutex
	seen map[peer.ID]lastReport // the last report of each member
}

type lastReport struct {
	vitals wire.Vitals
	at     time.Time
}

// New creates a collector. It sends no requests yet.
func New(self Self, peers link.Members, copies *Counter) *Collector {
	return &Collector{
		self: self, peers: peers, copies: copies,
		survey: link.NewSurvey(peers, "/node/vitals", maxAge, self.Vitals),
		seen:   make(map[peer.ID]lastReport),
	}
}

// Overview returns an overview that is at most a second old. It fails only if this peer does not
// know the members of the cluster.
func (c *Collector) Overview(ctx context.Context) (wire.Overview, error) {
	answers, err := c.survey.Ask(ctx)
	if err != nil {
		return wire.Overview{}, err
	}
	o := c.combine(answers)
	o.caution = c.self.Caution(ctx)
	o.Copies = c.copies.Copies(ctx, o.reach())
	o.complete()
	return o.Overview, nil
}

// combine merges the reports of the members. It uses the last report of an unreachable member.
func (c *Collector) combine(answers link.Answers[wire.Vitals]) draft {
	c.mu.Lock()
	defer c.mu.Unlock()
	o := draft{Overview: wire.Overview{At: answers.At, Asked: c.peers.ID().String()}}
	seen := make(map[peer.ID]lastReport) // without former members
	for _, a := range answers.All {
		p := wire.PeerOverview{}
		last := lastReport{a.Value, answers.At}
		if a.Err != nil {
			p.Error = a.Err.Error()
			last = c.seen[a.ID]
			last.vitals.Name = cmp.Or(a.Name, last.vitals.Name)
		}
		p.Vitals = last.vitals
		p.Seen = last.at
		p.ID = a.ID.String()
		o.Peers = append(o.Peers, p)
		seen[a.ID] = last
	}
	c.seen = seen
	return o
}

// draft is an unfinished overview.
type draft struct {
	wire.Overview
	caution string // why no disk may be replaced now
}

// complete derives the other fields from the reports of the peers.
func (o *draft) complete() {
	slices.SortFunc(o.Peers, func(a, b wire.PeerOverview) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	var furthest uint64
	for _, p := range o.Peers {
		if !p.Answers() {
			continue
		}
		furthest = max(furthest, p.Consensus.Applied)
		// An isolated peer may report a former leader. The highest term wins.
		if p.Consensus.Term > o.Term || p.Consensus.Term == o.Term && o.Leader == "" {
			o.Leader = p.Consensus.Leader
			o.Term = p.Consensus.Term
		}
		o.Pins = max(o.Pins, p.Pins.Total)
	}
	leader, _ := o.Peer(o.Leader)
	if leader.Answers() {
		o.Transfers = leader.Transfers
	}
	for i := range o.Peers {
		p := &o.Peers[i]
		p.Transfers = nil
		p.Behind = furthest - min(furthest, p.Consensus.Applied)
		p.Waiting = leader.Consensus.Waiting[p.ID]
	}
	o.Alerts = o.alerts()
	o.Verdict = o.verdict()
}

// reach returns the IDs of the reachable peers.
func (o draft) reach() string {
	var ids []string
	for _, p := range o.Peers {
		if p.Answers() {
			ids = append(ids, p.ID)
		}
	}
	return strings.Join(ids, " ")
}
