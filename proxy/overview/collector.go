package overview

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/member"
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
	peers  member.Peers
	survey *member.Survey[wire.Vitals]
	copies *Counter

	mu   sync.Mutex
	seen map[peer.ID]lastReport // the last report of each member
}

type lastReport struct {
	vitals wire.Vitals
	at     time.Time
}

// New creates a collector. It sends no requests yet.
func New(self Self, peers member.Peers, copies *Counter) *Collector {
	return &Collector{
		self: self, peers: peers, copies: copies,
		survey: member.NewSurvey(peers, "/node/vitals", maxAge, self.Vitals),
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
	o := c.picture(answers)
	o.caution = c.self.Caution(ctx)
	o.Copies = c.copies.Copies(ctx, o.reach())
	o.complete()
	return o.Overview, nil
}

// picture combines the reports of the members. It uses the last report of an unreachable member.
func (c *Collector) picture(answers member.Answers[wire.Vitals]) picture {
	c.mu.Lock()
	defer c.mu.Unlock()
	o := picture{Overview: wire.Overview{At: answers.At, Asked: c.peers.ID().String()}}
	members := make(map[peer.ID]bool)
	for _, a := range answers.All {
		members[a.ID] = true
		o.Peers = append(o.Peers, c.remember(a, answers.At))
	}
	for id := range c.seen {
		if !members[id] {
			delete(c.seen, id)
		}
	}
	return o
}

// remember saves the report of a member, or returns its last one if the member is unreachable.
func (c *Collector) remember(a member.Answer[wire.Vitals], at time.Time) (p wire.PeerOverview) {
	if a.Err == nil {
		c.seen[a.ID] = lastReport{a.Value, at}
	} else {
		p.Error = a.Err.Error()
	}
	last := c.seen[a.ID]
	p.Vitals, p.Seen = last.vitals, last.at
	p.ID = a.ID.String()
	if a.Err != nil && a.Name != "" {
		p.Name = a.Name
	}
	return p
}
