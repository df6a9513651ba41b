package overview

import (
	"context"
	"fmt"
	"hash/crc64"
	"log/slog"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// model is a cluster: its pins, and the status of each on each member.
type model struct {
	states   []memberState
	pins     []clusterapi.Pin
	statuses map[clusterapi.Cid]map[peer.ID]clusterapi.TrackerStatus
	scanning peer.ID
	slow     peer.ID // the member whose backlog never arrives in time
	index    uint64
	bytes    uint64 // the recorded size of each pin
	// askedAll is the member that reports its pins as on no member, if any.
	askedAll peer.ID
}

// modelPeer is one member's view of a model.
type modelPeer struct {
	*model
	id peer.ID
}

func (m *model) Totals() pinset.Totals {
	totals := pinset.Totals{Index: m.index}
	place := make(map[string]int)
	for _, p := range m.pins {
		key := fmt.Sprint(p.Type, p.ReplicationFactorMin, p.Allocations)
		if _, known := place[key]; !known {
			place[key] = len(totals.Groups)
			p.Timestamp = time.Time{}
			totals.Groups = append(totals.Groups, pinset.Group{Template: p})
		}
		totals.Groups[place[key]].Pins++
	}
	return totals
}

func (m *model) AppliedEntry(_ context.Context, c clusterapi.Cid) (pinset.Entry, error) {
	for _, p := range m.pins {
		if p.Cid == c {
			return pinset.Entry{Cid: c, Pin: p, Revision: 1, Layout: pinset.Layout{Bytes: m.bytes}}, nil
		}
	}
	return pinset.Entry{Cid: c}, nil
}

// summarize returns the summary of the pins on which this member has failed, and their CIDs.
func (m modelPeer) summarize(listed reconcile.Partitions) ([]reconcile.UnavailablePins,
	map[clusterapi.Cid]bool) {
	groups, cids := make(map[string]reconcile.UnavailablePins), make(map[clusterapi.Cid]bool)
	for i, p := range m.pins {
		partition, status := reconcile.Partitions(1)<<(i%8), m.statuses[p.Cid][m.id]
		if status != clusterapi.TrackerStatusPinError || listed&partition != 0 ||
			time.Since(p.Timestamp) < time.Minute {
			continue
		}
		key := fmt.Sprint(partition, pinset.GroupKey(p))
		g, known := groups[key]
		if !known {
			g = reconcile.UnavailablePins{Partition: partition, Example: p.Cid.Bytes(),
				ByStatus: map[int]int{}}
		}
		g.Digest += crc64.Checksum(p.Cid.Bytes(), crc64.MakeTable(crc64.ECMA))
		g.ByStatus[int(status)]++
		if m.id == m.askedAll {
			g.OnNoMember++
		}
		groups[key], cids[p.Cid] = g, true
	}
	return slices.Collect(maps.Values(groups)), cids
}

func (m modelPeer) BacklogAt(ctx context.Context,
	q reconcile.BacklogQuery) (reconcile.Backlog, error) {
	if m.slow == m.id {
		<-ctx.Done()
		return reconcile.Backlog{}, ctx.Err()
	}
	summary, summed := m.summarize(q.Listed)
	// The first pin has been removed meanwhile.
	b := reconcile.Backlog{Known: m.scanning != m.id, Unavailable: summary,
		Pins: map[int][][]byte{int(clusterapi.TrackerStatusPinning): {pintest.Cid(-1).Bytes()}}}
	for c, statuses := range m.statuses {
		if s := statuses[m.id]; s&(clusterapi.TrackerStatusPinned|clusterapi.TrackerStatusRemote|
			clusterapi.TrackerStatusSharded) == 0 && !summed[c] {
			b.Pins[int(s)] = append(b.Pins[int(s)], c.Bytes())
			if m.id == m.askedAll {
				b.OnNoMember = append(b.OnNoMember, c.Bytes())
			}
		}
	}
	return b, nil
}

func (m *model) StatusAll(_ context.Context, _ clusterapi.TrackerStatus,
	f func(pinstatus.Status) error) error {
	for _, p := range m.pins {
		s := pinstatus.Status{Minimum: p.ReplicationFactorMin, GlobalPinInfo: clusterapi.GlobalPinInfo{
			Cid: p.Cid, Allocations: p.Allocations, Created: p.Timestamp,
			PeerMap: map[string]clusterapi.PinInfoShort{}}}
		for id, status := range m.statuses[p.Cid] {
			s.PeerMap[id.String()] = clusterapi.PinInfoShort{Status: status}
		}
		if err := f(s); err != nil {
			return err
		}
	}
	return nil
}

// pin adds a pin with a letter for its state on each member: held, fetching, queued, error, down,
// remote or sharded. A further letter is a holder that has left. Its minimum is 0 for every peer.
func (m *model) pin(letters string, minimum int, age time.Duration) {
	names := map[rune]clusterapi.TrackerStatus{'h': clusterapi.TrackerStatusPinned,
		'f': clusterapi.TrackerStatusPinning,
		'q': clusterapi.TrackerStatusPinQueued, 'e': clusterapi.TrackerStatusPinError,
		'r': clusterapi.TrackerStatusRemote,
		'd': clusterapi.TrackerStatusClusterError, 's': clusterapi.TrackerStatusSharded}
	p := pintest.Plain(len(m.pins))
	p.Timestamp = time.Now().Add(-age)
	m.statuses[p.Cid] = make(map[peer.ID]clusterapi.TrackerStatus)
	for i, letter := range letters {
		id := pintest.Peer(0)
		if i < len(m.states) {
			id = m.states[i].id
			m.statuses[p.Cid][id] = names[letter]
		}
		if letter == 's' {
			p.Type = clusterapi.MetaType
		}
		if minimum > 0 && letter != 'r' {
			p.Allocations = append(p.Allocations, id)
		}
	}
	if minimum > 0 {
		p.ReplicationFactorMin = minimum
		p.ReplicationFactorMax = minimum
	}
	m.pins = append(m.pins, p)
	m.index++
}

// clear removes all pins, and starts all members.
func (m *model) clear() {
	m.pins = nil
	m.statuses = make(map[clusterapi.Cid]map[peer.ID]clusterapi.TrackerStatus)
	m.index++
	for i, s := range m.states {
		m.states[i] = memberState{id: s.id, reachable: true}
	}
}

// randomize replaces the pins and the states of the members. The first one answers.
func (m *model) randomize(r *rand.Rand) {
	m.clear()
	for i := range m.states[1:] {
		m.states[i+1].reachable = r.IntN(4) > 0
		m.states[i+1].edge = r.IntN(6) == 0
	}
	for range r.IntN(30) {
		minimum, letters := r.IntN(3), ""
		choice := []string{"h", "hhhhfqe", "hhhhfqe", "e", "eeeeeh", "s"}[r.IntN(5+max(0, 1-minimum))]
		for _, s := range m.states {
			switch {
			case choice != "s" && (s.edge || minimum > 0 && r.IntN(2) == 0):
				letters += "r"
			case !s.reachable:
				letters += "d"
			default:
				letters += string(choice[r.IntN(len(choice))])
			}
		}
		if minimum > 0 && r.IntN(8) == 0 {
			letters += "d"
		}
		m.pin(letters, minimum, time.Duration(r.IntN(2))*time.Hour)
	}
}

// newModel returns a model without pins, and the counter of its first member.
func newModel(t *testing.T, members int) (*model, *counter) {
	m := &model{}
	network := proxytest.NewNetwork()
	var counters []*counter
	for i := range members {
		member := network.Join(t, fmt.Sprint("peer", i))
		m.states = append(m.states, memberState{id: member.ID()})
		counters = append(counters,
			newCounter(modelPeer{m, member.ID()}, member, slog.New(slog.DiscardHandler)))
		network.SetAddr(member, proxytest.Serve(t, proxytest.Listen(t), member, time.Second).Addr)
	}
	m.clear()
	return m, counters[0]
}

// Totals and backlogs give the same count as the status of every pin.
func TestTotalsEqualRecount(t *testing.T) {
	m, c := newModel(t, 4)
	for seed := range uint64(60) {
		m.randomize(rand.New(rand.NewPCG(seed, 3))) // repeatable on purpose
		c.last, m.bytes = derivedCount{}, seed%2
		got, err := c.fromTotals(t.Context(), m.states)
		testkit.Must(t, err)
		want, err := c.recount.count(t.Context())
		testkit.Must(t, err)
		want.Pins.AsOf = time.Time{}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: %+v, want %+v", seed, got, want)
		}
	}
}

// Only copies on assigned and reachable peers count.
func TestCopies(t *testing.T) {
	m, c := newModel(t, 3)
	m.states[2].reachable = false
	for _, letters := range []string{"hhd", "hfr", "hrr", "rrd", "frd", "ffr", "ssd"} {
		m.pin(letters, 1, time.Hour)
	}
	got := c.count(t.Context(), m.states)
	want := api.Copies{Away: 2, Incomplete: 1, Single: 2, BelowMinimum: 3}
	if got.Copies != want {
		t.Errorf("%+v, want %+v", got.Copies, want)
	}
	for i, last := range []int{2, 0, 2} {
		if counts := got.of(m.states[i].id.String()); counts.Last != last {
			t.Errorf("peer %d: %+v, want %d last copies", i, counts, last)
		}
	}
}

// After the removal of all its holders, a pin has new ones that find nothing. It leaves no margin.
func TestLostPinHasNoCopies(t *testing.T) {
	for name, row := range map[string]struct {
		bytes  uint64
		age    time.Duration
		fewest int
	}{"lost": {100, time.Hour, 0}, "never found": {0, time.Hour, 2}, "lost when new": {100, 0, 0}} {
		m, c := newModel(t, 3)
		m.bytes = row.bytes
		m.pin("hhr", 2, time.Hour)
		m.pin("fer", 2, row.age)
		if got := c.count(t.Context(), m.states).fewestCopies(3); got != row.fewest {
			t.Errorf("%s: the fewest copies are %d, want %d", name, got, row.fewest)
		}
	}
}

// Only the pins of a partition whose summaries differ are listed.
func TestUnavailablePinsAreSummedUp(t *testing.T) {
	m, c := newModel(t, 3)
	for range 80 {
		m.pin("eee", 0, time.Hour)
	}
	m.pin("ehe", 0, time.Hour)
	got := c.count(t.Context(), m.states)
	if got.Pins.Failing != 81 || got.Copies.Incomplete != 80 || got.Copies.Single != 1 ||
		c.last.backlog != 1+80/8+1 {
		t.Errorf("%+v, from a list of %d pins", got, c.last.backlog)
	}
}

// The holders have failed on different numbers of the same pins.
func TestSummariesWithSeveralStatuses(t *testing.T) {
	const failed = int(clusterapi.TrackerStatusPinError)
	const queued = int(clusterapi.TrackerStatusPinQueued)
	reports := []backlogReport{{memberState: memberState{reachable: true}, name: "a"},
		{memberState: memberState{reachable: true}, name: "b"}}
	found, pin := newCount(), pintest.Plain(0)
	found.add(idleStatus(pin, reports), noEvidence, 12)
	agreedPins{pinset.Entry{Pin: pin}, map[string]reconcile.UnavailablePins{
		"a": {ByStatus: map[int]int{failed: 3, queued: 7}},
		"b": {ByStatus: map[int]int{failed: 6, queued: 4}}}}.correct(found, reports)
	if want := (api.PinCounts{Total: 12, Held: 2, Failing: 6, InProgress: 4}); found.Pins != want ||
		found.of("a").ByStatus["pin_error"] != 3 {
		t.Errorf("%+v, want %+v", found.Pins, want)
	}
}

// A summary may have evidence for only some of its pins. The others keep the margin at zero.
func TestSummariesWithSomeEvidence(t *testing.T) {
	const failed = int(clusterapi.TrackerStatusPinError)
	const queued = int(clusterapi.TrackerStatusPinQueued)
	reports := []backlogReport{{memberState: memberState{reachable: true}, name: "a"},
		{memberState: memberState{reachable: true}, name: "b"}, {name: "down"}}
	for _, row := range []struct{ a, b, unproven, fewest int }{
		{0, 0, 0, 0}, {2, 0, 2, 0}, {5, 7, 7, 0}, {0, 10, 10, 2},
	} {
		found, pin := newCount(), pintest.Plain(0)
		found.add(idleStatus(pin, reports), noEvidence, 10)
		agreedPins{pinset.Entry{Pin: pin}, map[string]reconcile.UnavailablePins{
			"a": {ByStatus: map[int]int{failed: 3, queued: 7}, OnNoMember: row.a},
			"b": {ByStatus: map[int]int{failed: 6, queued: 4}, OnNoMember: row.b},
		}}.correct(found, reports)
		if found.Copies.Away != 10 || found.Copies.Unproven != row.unproven ||
			found.fewestCopies(2) != row.fewest {
			t.Errorf("%+v: got %+v", row, found)
		}
	}
}

// A member that does not know its backlog is not taken to have none.
func TestUnknownBacklog(t *testing.T) {
	m, c := newModel(t, 3)
	m.pin("hhh", 0, time.Hour)
	m.scanning = m.states[1].id
	if got, err := c.fromTotals(t.Context(), m.states); got != nil || err != nil {
		t.Errorf("%+v, %v", got, err)
	}
}

// A late member may be frozen, so an earlier recount must not stand in for its backlog.
func TestLateBacklog(t *testing.T) {
	m, c := newModel(t, 3)
	m.pin("hhh", 0, time.Hour)
	m.slow = m.states[1].id
	c.recount.save(m.states, newCount(), time.Hour)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if got := c.count(ctx, m.states); got != nil {
		t.Errorf("got %+v, want no count", got)
	}
}

// A slow count of a long backlog is still cached at its end, unless it took far longer than the
// backlog explains. No count outlasts a change of the members' states.
func TestSlowCountIsCached(t *testing.T) {
	const ms = time.Millisecond
	states := []memberState{{id: pintest.Peer(1), reachable: true}}
	for name, row := range map[string]struct {
		backlog     int
		took, since time.Duration // since its end
		want        bool
	}{
		"slow":                        {1800, 3000 * ms, 800 * ms, true},
		"slow, and old":               {1800, 3000 * ms, 1000 * ms, false},
		"quick":                       {1800, 50 * ms, 800 * ms, true},
		"quick, and old":              {1800, 50 * ms, 1000 * ms, false},
		"late member":                 {1800, 5000 * ms, 0, false},
		"late member, short backlog":  {10, 1000 * ms, 0, false},
		"no backlog, during counting": {0, 50 * ms, -10 * ms, false},
	} {
		d := derivedCount{count: newCount(), states: states, index: 1, began: time.Now(),
			took: row.took, backlog: row.backlog}
		called := d.began.Add(row.took + row.since)
		if got := d.valid(called, states, 2); got != row.want {
			t.Errorf("%s: cached is %t, want %t", name, got, row.want)
		}
		if d.valid(called, []memberState{{id: states[0].id}}, 2) {
			t.Errorf("%s: still cached when a member is down", name)
		}
	}
}

// The first overview after a long time does not show the recount of that time.
func TestRecountExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &model{states: []memberState{{id: pintest.Peer(1)}}}
		m.clear()
		c := newRecounter(modelPeer{model: m}, slog.New(slog.DiscardHandler))
		go c.serve(t.Context()) // synctest waits for it
		c.recent(t.Context(), m.states)
		time.Sleep(time.Hour) // of the fake clock
		synctest.Wait()
		m.pin("f", 0, 0)
		if got := c.recent(t.Context(), m.states); got == nil || got.Copies.Incomplete != 1 {
			t.Errorf("%+v", got)
		}
	})
}
