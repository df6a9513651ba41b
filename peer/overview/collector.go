// Package overview describes the state of the whole cluster, as one peer sees it: its members, the
// leader, and all problems with their remedies.
//
// An overview is at most a second old. It needs no leader, and waits only a few seconds for peers
// that do not respond. Concurrent requests share one overview. Its parts may date from slightly
// different moments. Its cost does not depend on the number of pins; counter.go has the exceptions.
//
// A member reports its health as api.Vitals. An alert is one problem with its remedy, and the
// verdict sums up the overview in a grade. The margin is how many more peers may fail. A caution is
// the reason why no disk may be replaced now. A section adds a feature's state and alerts. A draft
// is an unfinished overview. The member states say which members answer, and which are edges.
//
// A count sums up the status of all pins. It is derived from the totals, which are the numbers of
// pins for each set of holders, and from each member's backlog, which lists its missing pins.
// A recount is the slow fallback, which reads every pin on every member.
//
// Start reading at [Collector].
package overview

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members/topology"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/replication"
)

// maxAge is how long an overview is cached.
const maxAge = time.Second

// Self is the peer on which the Collector runs.
type Self interface {
	// Vitals returns the state of the peer. It does not wait for other peers.
	Vitals(ctx context.Context) (api.Vitals, error)
	// SettingDigests returns a digest of each setting that must agree, or "" if it is not set.
	SettingDigests() map[string]string
	// Caution names the new members that are missing a vote or their pins, or returns "".
	Caution(ctx context.Context) string
	// Cluster returns this peer's current knowledge of the members. It sends them no request.
	Cluster(ctx context.Context) (placement.Cluster, error)
	// Topology returns the members with their votes and their links. It sends them no request.
	Topology(ctx context.Context) topology.Table
	// HasReplacement reports whether a new member is about to take the place of a silent one.
	HasReplacement(ctx context.Context, silent peer.ID) bool
	// CopyRules returns the default number of copies, and those of resources with their own.
	CopyRules(ctx context.Context) (replication.Rules, error)
}

// Collector creates overviews of the cluster. It is safe for concurrent use.
type Collector struct {
	self     Self
	peers    link.Members
	survey   *link.Survey[report]
	cautions *link.Method[struct{}, string]
	counter  *counter
	latest   atomic.Pointer[api.Overview]

	sections []Section

	mu          sync.Mutex
	lastReports map[peer.ID]lastReport // the last report of each member
}

// report is a member's reply. Only the members see the digests of its settings.
type report struct {
	api.Vitals
	Digests map[string]string `json:"setting_digests,omitempty"`
}

type lastReport struct {
	health api.Vitals
	at     time.Time
}

// New creates a collector without sending any request. The caller must run Serve.
func New(self Self, peers link.Members, pins Pins, logger *slog.Logger) *Collector {
	c := &Collector{self: self, peers: peers, counter: newCounter(pins, peers, logger),
		lastReports: make(map[peer.ID]lastReport)}
	c.survey = link.NewSurvey(peers, "/node/vitals", maxAge, c.ownReport)
	c.cautions = link.NewMethod(peers, "/node/caution", countTimeout,
		func(ctx context.Context, _ struct{}) (string, error) { return c.ownCaution(ctx), nil })
	return c
}

// Serve runs the recounts, which read all pins when a backlog is unknown. It returns when ctx ends.
func (c *Collector) Serve(ctx context.Context) error {
	c.counter.recount.serve(ctx)
	return nil
}

// Overview returns an overview that is at most a second old. It fails only if this peer cannot
// read its own state.
func (c *Collector) Overview(ctx context.Context) (api.Overview, error) {
	replies, err := c.survey.Collect(ctx)
	if err != nil {
		return api.Overview{}, err
	}
	cluster, err := c.self.Cluster(ctx)
	if err != nil {
		return api.Overview{}, err
	}
	rules, err := c.self.CopyRules(consensus.WithStale(ctx))
	if err != nil {
		return api.Overview{}, err
	}
	o := c.combine(replies)
	o.topology = c.self.Topology(ctx)
	for _, reply := range replies.All {
		if reply.Err != nil && c.self.HasReplacement(ctx, reply.ID) {
			o.replaced = append(o.replaced, reply.ID.String())
		}
	}
	o.addSickness()
	o.addRoles(cluster)
	o.sections = c.sections
	o.copies = api.CopyRange(rules.Default)
	for _, own := range rules.Owners {
		o.ownMinimum = max(o.ownMinimum, own.Min)
	}
	o.caution = c.self.Caution(ctx)
	o.count = c.counter.count(ctx, statesOf(cluster, func(m placement.Member) bool {
		p, queried := o.Peer(m.ID.String())
		return p.Answers() && (queried || m.Presence == placement.Alive)
	}))
	o.complete()
	c.latest.Store(&o.Overview)
	return o.Overview, nil
}

// combine merges the reports of the members. It uses the last report of an unreachable member.
func (c *Collector) combine(replies link.Replies[report]) draft {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := draft{Overview: api.Overview{At: replies.At, Asked: c.peers.ID().String()}}
	d.digests = make(map[string]map[string]string)
	// Build a new map of the last reports, so that the reports of former members are dropped.
	seen := make(map[peer.ID]lastReport)
	for _, a := range replies.All {
		p := api.PeerOverview{}
		last := lastReport{a.Value.Vitals, replies.At}
		if a.Err != nil {
			p.Error = a.Err.Error()
			last = c.lastReports[a.ID]
			last.health.Name = cmp.Or(a.Name, last.health.Name)
		}
		p.Vitals = last.health
		p.Seen = last.at
		p.ID = a.ID.String()
		d.Peers = append(d.Peers, p)
		d.digests[p.ID] = a.Value.Digests
		seen[a.ID] = last
	}
	c.lastReports = seen
	return d
}

// draft is an unfinished overview.
type draft struct {
	api.Overview
	caution string        // names the new members that are missing a vote or their pins
	copies  api.CopyRange // the cluster's default number of copies
	// ownMinimum is the highest minimum of the resources that have their own number of copies.
	ownMinimum int
	// count sums up the status of all pins. It is nil if they could not be counted in time.
	count    *count
	topology topology.Table
	replaced []string                     // the IDs of silent members with a replacement
	digests  map[string]map[string]string // of each member's settings, by its ID

	sections []Section
}

// addRoles marks the draining members. For members that do not respond, it also fills in their role
// and zone from this peer's own knowledge.
func (d *draft) addRoles(cluster placement.Cluster) {
	for _, m := range cluster.Members {
		id := m.ID.String()
		i := slices.IndexFunc(d.Peers, func(p api.PeerOverview) bool { return p.ID == id })
		if i < 0 {
			// The member has joined after the reports were collected, so the overview omits it.
			continue
		}
		p := &d.Peers[i]
		p.Draining = m.Draining
		if p.Answers() {
			continue
		}
		p.Edge = m.Edge
		p.Consensus.Voter = d.row(id).Voter
		p.Consensus.Spare = p.Consensus.Spare && !p.Consensus.Voter
		if p.Seen.IsZero() && m.Zone != "" {
			p.Tags = map[string]string{"zone": m.Zone}
		}
	}
}

// complete derives the cluster-wide fields, such as the leader and the alerts, from the members'
// health reports.
func (d *draft) complete() {
	slices.SortFunc(d.Peers, func(a, b api.PeerOverview) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	var furthest uint64
	for _, p := range d.Peers {
		if !d.hasReported(p) {
			continue
		}
		furthest = max(furthest, p.Consensus.Applied)
		// An isolated peer may still report a former leader, so use the leader of the highest raft term.
		if p.Consensus.Term > d.Term || p.Consensus.Term == d.Term && d.Leader == "" {
			d.Leader = p.Consensus.Leader
			d.Term = p.Consensus.Term
		}
		d.Pins = max(d.Pins, p.Pins.Total)
	}
	leader, _ := d.Peer(d.Leader)
	if leader.Answers() {
		d.Transfers = d.withoutRemovedDrains(leader.Transfers)
	}
	queried, _ := d.Peer(d.Asked)
	d.Upgrade = queried.Upgrade
	for i := range d.Peers {
		p := &d.Peers[i]
		p.Transfers, p.Upgrade = nil, nil
		p.Behind = furthest - min(furthest, p.Consensus.Applied)
		p.Waiting = leader.Consensus.Waiting[p.ID]
	}
	d.addTopology()
	d.addCount()
	d.Room = d.room()
	ofSections := d.summarizeSections()
	d.Alerts = d.alerts(ofSections)
	d.Verdict = d.summary()
	d.explainSections()
}

// withoutRemovedDrains omits the drains of removed peers, which the leader may still report
// briefly.
func (d *draft) withoutRemovedDrains(reported *api.Transfers) *api.Transfers {
	if reported == nil {
		return nil
	}
	t := *reported
	t.Drains = slices.DeleteFunc(slices.Clone(t.Drains), func(drain api.Drain) bool {
		_, member := d.Peer(drain.Peer)
		return !member
	})
	return &t
}

// addCount adds the figures that need a count of the pins.
func (d *draft) addCount() {
	if d.count == nil {
		return
	}
	d.Copies = &d.count.Copies
	d.Counts = &d.count.Pins
	for i := range d.Peers {
		d.Peers[i].Counts = d.count.of(d.Peers[i].ID)
	}
	d.MayLose = d.margin()
}
