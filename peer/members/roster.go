package members

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

// greetingTTL is how long the facts in a greeting are valid.
const greetingTTL = 2*greetInterval + greetTimeout

// Capacity decides how many new pins a member gets. Each greeting carries it.
type Capacity struct {
	Room  uint64 // bytes of blocks that it could still store
	Queue int    // pins that wait to be fetched
	// Size is its space for blocks, and Used the part that its pins and the files need. Stuck reports
	// pins that do not fit.
	Size, Used uint64
	Stuck      bool
	// Unmeasured is the time for which it may have freed blocks that still count in Used and Room.
	Unmeasured time.Duration
	// Fetching is set while a new member fetches its pins.
	Fetching bool
	Tags     map[string]string // such as its zone
	Edge     bool              // it neither votes nor holds pins
}

// greeting is the latest greeting of a peer.
type greeting struct {
	Hello
	at       time.Time
	promised uint64 // bytes of the pins that this peer has given it since
}

// expiry returns when the greeting is no longer recent.
func (s greeting) expiry() time.Time { return s.at.Add(greetingTTL) }

// roster keeps the latest greetings of the other peers.
type roster struct {
	mu        sync.Mutex
	greetings map[peer.ID]greeting
	asked     map[peer.ID]time.Time // the first pulse since its latest greeting
	refusals  map[peer.ID]refusal   // of other processes with an identity, see refuse.go
	// rejections has the peers whose latest greeting was of an incompatible release.
	rejections map[peer.ID]rejection
}

func (r *roster) note(id peer.ID, hello Hello) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.greetings == nil {
		r.greetings = make(map[peer.ID]greeting)
	}
	r.greetings[id] = greeting{Hello: hello, at: time.Now()}
	delete(r.asked, id)
	delete(r.rejections, id)
}

// noteAsked records that a member owes this peer a greeting.
func (r *roster) noteAsked(id peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.asked == nil {
		r.asked = make(map[peer.ID]time.Time)
	}
	if _, owes := r.asked[id]; !owes {
		r.asked[id] = time.Now()
	}
}

// owesFor returns how long a member has owed this peer a greeting.
func (r *roster) owesFor(id peer.ID) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	since, owes := r.asked[id]
	if !owes {
		return 0
	}
	return time.Since(since)
}

func (r *roster) promise(ids []peer.ID, bytes uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		if s, known := r.greetings[id]; known {
			s.promised += bytes
			r.greetings[id] = s
		}
	}
}

func (r *roster) latest(id peer.ID) (greeting, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, known := r.greetings[id]
	return s, known
}

// sortedMembers lists the members. Outside a cluster a peer knows only itself.
func (p *Membership) sortedMembers(ctx context.Context) []peer.ID {
	members, err := p.o.Consensus.Peers(ctx)
	if err != nil {
		return []peer.ID{p.o.Host.ID()}
	}
	slices.Sort(members)
	return members
}

// greetingOf returns the latest greeting of a member, which may be this peer.
func (p *Membership) greetingOf(ctx context.Context, id peer.ID) (_ greeting, known bool) {
	if id == p.o.Host.ID() {
		return greeting{Hello: p.hello(ctx), at: time.Now()}, true
	}
	return p.roster.latest(id)
}

// memberGreetings returns the latest greetings of the members, this peer included, sorted by ID.
func (p *Membership) memberGreetings(ctx context.Context) (ids []peer.ID, greetings []greeting) {
	for _, id := range p.sortedMembers(ctx) {
		if s, known := p.greetingOf(ctx, id); known {
			ids = append(ids, id)
			greetings = append(greetings, s)
		}
	}
	return ids, greetings
}

// Fetching reports whether a new member is still fetching its pins.
func (p *Membership) Fetching(id peer.ID) bool {
	s, _ := p.roster.latest(id)
	return s.Capacity.Fetching
}

// LastKnown describes a member from its latest greeting, or by name only if there was none since
// this peer started.
func (p *Membership) LastKnown(ctx context.Context, id peer.ID) api.PinInfoShort {
	s, known := p.roster.latest(id)
	if !known {
		names, _ := p.MemberNames(ctx) // on an error the ID remains
		s.Name = names[id]
	}
	return api.PinInfoShort{PeerName: s.Name, IPFS: s.Node, IPFSAddresses: s.NodeAddrs}
}

// MetricNames lists the names of the members' metrics. These are their latest greetings in IPFS
// Cluster's format.
func (p *Membership) MetricNames(ctx context.Context) []string {
	var names []string
	_, greetings := p.memberGreetings(ctx)
	for _, s := range greetings {
		for _, metric := range s.metrics("") {
			names = append(names, metric.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// LatestMetrics returns one metric of every member that has sent it recently.
func (p *Membership) LatestMetrics(ctx context.Context, name string) []api.Metric {
	found := []api.Metric{}
	ids, greetings := p.memberGreetings(ctx)
	for i, s := range greetings {
		for _, metric := range s.metrics(ids[i]) {
			if metric.Name == name && time.Now().Before(s.expiry()) {
				found = append(found, metric)
			}
		}
	}
	return found
}

// pingMetric shows that a member is alive, and names its node.
const pingMetric = "ping"

// metrics converts a greeting to the metrics of IPFS Cluster.
func (s greeting) metrics(id peer.ID) []api.Metric {
	c := s.Capacity
	all := []api.Metric{
		{Name: pingMetric, Value: s.pingValue()},
		// The conversion cannot overflow with real disks.
		{Name: "freespace", Value: strconv.FormatUint(c.Room, 10), Weight: int64(c.Room)},
		{Name: "pinqueue", Value: strconv.Itoa(c.Queue), Weight: -int64(c.Queue)},
	}
	for tag, value := range c.Tags {
		all = append(all, api.Metric{Name: "tag:" + tag, Value: value, Partitionable: true})
	}
	for i := range all {
		all[i].Peer = id
		all[i].Valid = true
		all[i].ReceivedAt = s.at.UnixNano()
		all[i].Expire = s.expiry().UnixNano()
	}
	return all
}

func (s greeting) pingValue() string {
	value, err := json.Marshal(struct {
		Name  string          `json:"peer_name"`
		Node  peer.ID         `json:"ipfs_id"`
		Addrs []api.Multiaddr `json:"ipfs_addresses"`
	}{s.Name, s.Node, s.NodeAddrs})
	if err != nil {
		return ""
	}
	return string(value)
}

// Alerts lists the members without a recent greeting, latest first.
func (p *Membership) Alerts() []api.Alert {
	return alertsOf(p.memberGreetings(context.Background()))
}

func alertsOf(ids []peer.ID, greetings []greeting) []api.Alert {
	alerts := []api.Alert{}
	for i, s := range greetings {
		if time.Now().After(s.expiry()) {
			alerts = append(alerts, api.Alert{Metric: s.metrics(ids[i])[0], TriggeredAt: s.expiry()})
		}
	}
	slices.SortFunc(alerts, func(a, b api.Alert) int { return b.TriggeredAt.Compare(a.TriggeredAt) })
	return alerts
}
