package members

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/placement"
)

// signTime is how long a greeting shows that a member is alive. Members greet each other more
// often.
const signTime = 2*greetInterval + greetTimeout

// Standing is what decides how many new pins a member gets. Each greeting carries it.
type Standing struct {
	Room  uint64 // bytes of blocks that it could still store
	Queue int    // pins that wait to be fetched
	// Fetching: it is new, and still fetching its pins. Earlier versions leave it out.
	Fetching bool
	Tags     map[string]string // such as its zone
}

// sign is the latest greeting of a peer.
type sign struct {
	Hello
	at time.Time
}

// end returns when the greeting is no longer recent.
func (s sign) end() time.Time { return s.at.Add(signTime) }

// roster keeps the latest greetings of the other peers.
type roster struct {
	mu       sync.Mutex
	signs    map[peer.ID]sign
	refusals map[peer.ID]refusal // of other processes with an identity, see refuse.go
}

func (r *roster) note(id peer.ID, hello Hello) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.signs == nil {
		r.signs = make(map[peer.ID]sign)
	}
	r.signs[id] = sign{hello, time.Now()}
}

func (r *roster) latest(id peer.ID) (sign, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, known := r.signs[id]
	return s, known
}

// memberSigns returns the latest greetings of the members, this peer included, sorted by ID.
func (p *Others) memberSigns(ctx context.Context) (ids []peer.ID, signs []sign) {
	members, err := p.o.Consensus.Peers(ctx)
	if err != nil {
		members = []peer.ID{p.o.Host.ID()}
	}
	slices.Sort(members)
	for _, id := range members {
		s, known := p.roster.latest(id)
		if id == p.o.Host.ID() {
			s, known = sign{p.hello(ctx), time.Now()}, true
		}
		if known {
			ids, signs = append(ids, id), append(signs, s)
		}
	}
	return ids, signs
}

// Fetching reports whether a new member is still fetching its pins.
func (p *Others) Fetching(id peer.ID) bool {
	s, _ := p.roster.latest(id)
	return s.Standing != nil && s.Standing.Fetching
}

// Alive lists the members with a recent greeting.
func (p *Others) Alive(ctx context.Context) (ids []peer.ID) {
	members, signs := p.memberSigns(ctx)
	for i, s := range signs {
		if time.Now().Before(s.end()) {
			ids = append(ids, members[i])
		}
	}
	return ids
}

// Candidates lists the connected members with room.
func (p *Others) Candidates(ctx context.Context) []placement.Candidate {
	var all []placement.Candidate
	ids, signs := p.memberSigns(ctx)
	for i, s := range signs {
		standing := s.Standing
		if standing == nil { // earlier versions do not report it; such a member counts like this one
			standing = p.o.Standing(ctx)
		}
		if standing.Room > 0 && p.Connected(ids[i]) {
			all = append(all, placement.Candidate{
				ID: ids[i], Group: fmt.Sprint(standing.Tags), // sorted by name
				Share: placement.Share(standing.Room, standing.Queue),
			})
		}
	}
	return all
}

// Room returns the free bytes of each member that reports them.
func (p *Others) Room(ctx context.Context) map[peer.ID]int64 {
	free := make(map[peer.ID]int64)
	ids, signs := p.memberSigns(ctx)
	for i, s := range signs {
		if s.Standing != nil {
			free[ids[i]] = int64(s.Standing.Room) // no disk overflows it
		}
	}
	return free
}

// LastKnown describes a member by its latest greeting, or by its name if there was none since this
// peer started.
func (p *Others) LastKnown(ctx context.Context, id peer.ID) api.PinInfoShort {
	s, known := p.roster.latest(id)
	if !known {
		names, _ := p.Names(ctx) // on an error the ID remains
		s.Name = names[id]
	}
	return api.PinInfoShort{PeerName: s.Name, IPFS: s.Node, IPFSAddresses: s.NodeAddrs}
}

// MetricNames lists the names of the members' metrics. These are their latest greetings in the form
// of IPFS Cluster.
func (p *Others) MetricNames(ctx context.Context) []string {
	var names []string
	_, signs := p.memberSigns(ctx)
	for _, s := range signs {
		for _, metric := range s.metrics("") {
			names = append(names, metric.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// LatestMetrics returns one metric of every member that has sent it recently.
func (p *Others) LatestMetrics(ctx context.Context, name string) []api.Metric {
	found := []api.Metric{}
	ids, signs := p.memberSigns(ctx)
	for i, s := range signs {
		for _, metric := range s.metrics(ids[i]) {
			if metric.Name == name && time.Now().Before(s.end()) {
				found = append(found, metric)
			}
		}
	}
	return found
}

// OwnMetrics returns the metrics of this peer.
func (p *Others) OwnMetrics(ctx context.Context) []api.Metric {
	return sign{p.hello(ctx), time.Now()}.metrics(p.o.Host.ID())
}

// pingMetric shows that a member is alive, and names its node.
const pingMetric = "ping"

// metrics converts a greeting to the metrics of IPFS Cluster.
func (s sign) metrics(id peer.ID) []api.Metric {
	all := []api.Metric{{Name: pingMetric, Value: s.pingValue()}}
	if s.Standing != nil {
		all = append(all,
			// The conversion cannot overflow with real disks.
			api.Metric{Name: "freespace", Value: strconv.FormatUint(s.Standing.Room, 10),
				Weight: int64(s.Standing.Room)},
			api.Metric{Name: "pinqueue", Value: strconv.Itoa(s.Standing.Queue),
				Weight: -int64(s.Standing.Queue)})
		for tag, value := range s.Standing.Tags {
			all = append(all, api.Metric{Name: "tag:" + tag, Value: value, Partitionable: true})
		}
	}
	for i := range all {
		all[i].Peer, all[i].Valid = id, true
		all[i].ReceivedAt, all[i].Expire = s.at.UnixNano(), s.end().UnixNano()
	}
	return all
}

func (s sign) pingValue() string {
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
func (p *Others) Alerts() []api.Alert { return silent(p.memberSigns(context.Background())) }

func silent(ids []peer.ID, signs []sign) []api.Alert {
	alerts := []api.Alert{}
	for i, s := range signs {
		if time.Now().After(s.end()) {
			alerts = append(alerts, api.Alert{Metric: s.metrics(ids[i])[0], TriggeredAt: s.end()})
		}
	}
	slices.SortFunc(alerts, func(a, b api.Alert) int { return b.TriggeredAt.Compare(a.TriggeredAt) })
	return alerts
}
