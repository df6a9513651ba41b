package overview_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/members/topology"
	"github.com/underlay/underlay/peer/overview"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/replication"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
)

// self is a peer with a fixed state.
type self struct {
	health  api.Vitals
	digests map[string]string
	calls   atomic.Int64
	hangs   atomic.Bool

	replaces atomic.Bool // whether silent members have a replacement
}

// SettingDigests implements overview.Self.
func (s *self) SettingDigests() map[string]string { return s.digests }

// Caution implements overview.Self.
func (s *self) Caution(context.Context) string { return "" }

// Cluster implements overview.Self.
func (s *self) Cluster(context.Context) (placement.Cluster, error) {
	return placement.Cluster{}, nil
}

// Voters implements overview.Self.
func (s *self) Topology(context.Context) topology.Table { return nil }

// HasReplacement implements overview.Self.
func (s *self) HasReplacement(context.Context, peer.ID) bool { return s.replaces.Load() }

// CopyRules implements overview.Self.
func (s *self) CopyRules(context.Context) (replication.Rules, error) {
	return replication.Rules{}, nil
}

// noPins is an empty pinset.
type noPins struct{ overview.Pins }

func (noPins) Totals() pinset.Totals { return pinset.Totals{} }

func (s *self) Vitals(ctx context.Context) (api.Vitals, error) {
	s.calls.Add(1)
	if s.hangs.Load() {
		<-ctx.Done()
		return api.Vitals{}, ctx.Err()
	}
	return s.health, nil
}

// node is a member of a network, with its state.
type node struct {
	*self
	member    proxytest.Member
	collector *overview.Collector
}

// join creates members of one network.
func join(t *testing.T, names ...string) (nodes []node) {
	t.Helper()
	network := proxytest.NewNetwork()
	for _, name := range names {
		m := network.Join(t, name)
		s := &self{health: api.Vitals{ID: m.ID().String(), Name: name, Version: "1",
			Consensus: api.ConsensusVitals{Voter: true, Term: 3, Applied: 100}}}
		c := overview.New(s, m, noPins{}, slog.New(slog.DiscardHandler))
		network.SetAddr(m, proxytest.Serve(t, proxytest.Listen(t), m, time.Second).Addr)
		nodes = append(nodes, node{s, m, c})
	}
	for _, p := range nodes {
		p.health.Consensus.Leader = nodes[0].member.ID().String()
	}
	return nodes
}

func (n node) look(t *testing.T) api.Overview {
	t.Helper()
	o, err := n.collector.Overview(t.Context())
	testkit.Must(t, err)
	return o
}

// find returns a peer from an overview.
func find(t *testing.T, o api.Overview, n node) api.PeerOverview {
	t.Helper()
	found, ok := o.Peer(n.member.ID().String())
	if !ok {
		t.Fatalf("%s is not in the overview: %+v", n.health.Name, o)
	}
	return found
}

func TestOverview(t *testing.T) {
	p := join(t, "a", "b", "c")
	p[1].health.Consensus.Applied = 90
	p[2].health.Pins = api.PinVitals{Total: 5, Queued: 1, Failed: 2}
	o := p[2].look(t)
	if o.Leader != p[0].member.ID().String() || o.Term != 3 || o.Asked != p[2].member.ID().String() ||
		o.Pins != 5 || o.Answering() != 3 {
		t.Errorf("%+v", o)
	}
	for i, behind := range []uint64{0, 10, 0} {
		if seen := find(t, o, p[i]); seen.Behind != behind || !seen.Answers() ||
			seen.Name != p[i].health.Name || o.Peers[i].ID != seen.ID {
			t.Errorf("peer %d: %+v", i, seen)
		}
	}
	if left := o.Unfinished(); left != (api.PinVitals{Queued: 1, Failed: 2}) {
		t.Errorf("unfinished pins: %+v", left)
	}
	if len(o.Alerts) != 1 || o.Alerts[0].Grave || !strings.HasPrefix(o.Alerts[0].Text,
		"c is missing 2 pins; retrying.") {
		t.Errorf("alerts: %+v", o.Alerts)
	}
}

// Several overviews at the same time cause only one request to each peer.
func TestPeersAreAskedOnce(t *testing.T) {
	p := join(t, "a", "b")
	for range 20 {
		p[0].look(t)
	}
	if queried := p[1].calls.Load(); queried > 2 { // two if the machine is very slow
		t.Errorf("asked %d times", queried)
	}
}

// A removed peer is gone at once, although the replies of the members are cached.
func TestRemovedPeerIsNotListed(t *testing.T) {
	p := join(t, "a", "b", "c")
	p[0].look(t)
	p[0].member.Remove(p[2].member)
	if o := p[0].look(t); len(o.Peers) != 2 {
		t.Errorf("peers: %+v", o.Peers)
	}
}

// Peers that are down or hang appear soon with their last known state.
func TestPeersThatDoNotAnswer(t *testing.T) {
	p := join(t, "a", "gone", "hangs")
	p[1].health.Version, p[2].health.Version = "0.9", "0.9"
	p[0].look(t)
	p[0].member.SetAddr(p[1].member, "")
	p[2].hangs.Store(true)
	testkit.Eventually(t, proxytest.Timeout, "both peers count as down", func() bool {
		return p[0].look(t).Answering() == 1
	})
	o := p[0].look(t)
	for _, other := range p[1:] {
		seen := find(t, o, other)
		if seen.Answers() || seen.Version != "0.9" || seen.Seen.IsZero() {
			t.Errorf("%s: %+v", other.health.Name, seen)
		}
	}
	if len(o.Alerts) != 2 || !o.Alerts[0].Grave || o.Alerts[0].Text != "gone does not answer." ||
		o.Alerts[0].Since.IsZero() {
		t.Errorf("alerts: %+v", o.Alerts)
	}
}

// An isolated peer may report a former leader. The latest term decides.
func TestLatestTermDecides(t *testing.T) {
	p := join(t, "a", "b", "c")
	p[0].health.Consensus = api.ConsensusVitals{Leader: p[0].member.ID().String(), Term: 3,
		Voter: true}
	p[1].health.Consensus = api.ConsensusVitals{Leader: p[2].member.ID().String(), Term: 4,
		Voter: true}
	p[2].health.Consensus = api.ConsensusVitals{Term: 4, Voter: true}
	if o := p[0].look(t); o.Leader != p[2].member.ID().String() || o.Term != 4 {
		t.Errorf("leader %s of term %d", o.Leader, o.Term)
	}
	for _, one := range p {
		one.health.Consensus = api.ConsensusVitals{Term: 5, Voter: true}
	}
	testkit.Eventually(t, proxytest.Timeout, "there is no leader", func() bool {
		return p[0].look(t).Leader == ""
	})
	if o := p[0].look(t); len(o.Alerts) == 0 || !o.Alerts[0].Grave ||
		!strings.Contains(o.Alerts[0].Text, "has no leader") {
		t.Errorf("alerts: %+v", o.Alerts)
	}
}

// Alerts name other versions, other secrets, and a member that a new one replaces.
func TestAlertsAboutDifferences(t *testing.T) {
	p := join(t, "a", "b", "b", "c")
	p[1].health.Version = "2"
	p[0].health.SecretDiffers, p[3].health.SecretDiffers = true, true
	p[0].look(t)
	p[0].member.SetAddr(p[2].member, "")
	testkit.Eventually(t, proxytest.Timeout, "the old peer counts as down", func() bool {
		return p[0].look(t).Answering() == 3
	})
	texts := make(map[string]string)
	for _, a := range p[0].look(t).Alerts {
		texts[a.Kind] += a.Text + " " + a.Repair
	}
	for kind, want := range map[string]string{
		api.AlertVersion: "b runs version 2, but a runs version 1",
		api.AlertSecret:  "the settings of a, c.",
		api.AlertDown:    "underlay peers rm " + p[2].member.ID().String(),
	} {
		if !strings.Contains(texts[kind], want) {
			t.Errorf("alert %s: %q, want %q", kind, texts[kind], want)
		}
	}
}

// Members with one name cause an alert, and only a real replacement is worth waiting for.
func TestPeersOfOneName(t *testing.T) {
	p := join(t, "debian", "debian", "debian", "debian")
	if a := p[0].look(t).Alerts; len(a) != 1 || a[0].Kind != api.AlertNames ||
		!strings.Contains(a[0].Text, "4 peers have the name debian") {
		t.Errorf("alerts: %+v", a)
	}
	p[0].member.SetAddr(p[3].member, "")
	testkit.Eventually(t, proxytest.Timeout, "the old peer counts as down", func() bool {
		return p[0].look(t).Answering() == 3
	})
	for _, replaces := range []bool{false, true} {
		p[0].replaces.Store(replaces)
		a := p[0].look(t).Alerts[0]
		if strings.Contains(a.Repair, "wait") != replaces || !strings.Contains(a.Repair, "peers rm") {
			t.Errorf("with a replacement: %t; the alert is %+v", replaces, a)
		}
	}
}

// Differing settings cause one alert each. A member that reports none is not compared.
func TestSettingsDiffer(t *testing.T) {
	p := join(t, "a", "b", "c", "d", "old")
	for i, digest := range []string{"digest-2", "", "digest-1", "digest-2"} {
		p[i].digests = map[string]string{"s3.region": digest, "s3.buckets": "digest-3"}
	}
	o := p[1].look(t)
	const want = "The setting s3.region differs: one value on a, d; another on c; not set on b."
	if len(o.Alerts) != 1 || o.Alerts[0].Text != want || o.Alerts[0].Grave {
		t.Errorf("alerts: %+v", o.Alerts)
	}
	if text := fmt.Sprint(o); strings.Contains(text, "digest-") || o.MayLose.Voters != 2 {
		t.Errorf("the overview has a digest, or the margin %+v: %s", o.MayLose, text)
	}
}
