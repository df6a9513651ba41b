package placement

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/allocator/balanced"
	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
)

const gib = 1 << 30

// holdersOf places pins one after the other while the members' room is only known from before.
func holdersOf(t *testing.T, pins, copies int, all []Candidate) map[peer.ID]int {
	t.Helper()
	held := make(map[peer.ID]int)
	for i := range pins {
		o := api.PinOptions{ReplicationFactorMin: copies, ReplicationFactorMax: copies}
		holders, err := Choose(strconv.Itoa(i), o, nil, nil, all)
		if err != nil || len(holders) != copies {
			t.Fatal(holders, err)
		}
		for _, id := range holders {
			held[id]++
		}
	}
	return held
}

// A burst of pins spreads by the room that members have. IPFS Cluster's allocator gives all of it
// to the one with the most.
func TestBurstSpreads(t *testing.T) {
	all := []Candidate{{"a", "", 100 * gib}, {"b", "", 200 * gib}, {"c", "", 300 * gib}}
	const pins = 6000
	held := holdersOf(t, pins, 1, all)
	for _, c := range all {
		if want := pins * c.Share / (600 * gib); math.Abs(float64(held[c.ID])-want) > want/10 {
			t.Errorf("%s holds %d pins, not about %.0f", c.ID, held[c.ID], want)
		}
	}
	if theirs := allocateAsBefore(t, all, 1); !slices.Equal(theirs, []peer.ID{"c"}) {
		t.Errorf("the other allocator chooses %v", theirs)
	}
}

// What a burst has left in the queue of one member does not send the rest of it to the others.
func TestQueueOfABurstMattersLittle(t *testing.T) {
	var all []Candidate
	for id, queue := range map[peer.ID]int{"a": 0, "b": 15, "c": 60, "d": 5} {
		all = append(all, Candidate{id, "", Share(gib, queue)})
	}
	const pins = 6000
	for id, n := range holdersOf(t, pins, 1, all) {
		if n < pins/5 || n > pins*3/10 {
			t.Errorf("%s gets %d of %d pins", id, n, pins)
		}
	}
	if long := Share(gib, 100*longQueue); long > gib/50 {
		t.Errorf("a member far behind gets a share of %g", long)
	}
}

// Like IPFS Cluster's allocator, it takes holders with different tags as long as it can.
func TestHoldersDifferInTags(t *testing.T) {
	all := []Candidate{{"a1", "a", gib}, {"a2", "a", 5 * gib}, {"b1", "b", gib}, {"b2", "b", 2 * gib},
		{"c1", "c", gib / 100}}
	group := func(id peer.ID) byte { return id[0] }
	for i := range 100 {
		order := Rank(fmt.Sprint(i), all)
		first := []byte{group(order[0]), group(order[1]), group(order[2])}
		slices.Sort(first)
		if string(first) != "abc" || len(order) != len(all) {
			t.Fatalf("the order %v", order)
		}
	}
	first := []byte{}
	for _, id := range allocateAsBefore(t, all, 3) {
		first = append(first, group(id))
	}
	slices.Sort(first)
	if string(first) != "abc" {
		t.Errorf("the other allocator chooses groups %s", first)
	}
}

// allocateAsBefore asks the allocator of IPFS Cluster.
func allocateAsBefore(t *testing.T, all []Candidate, copies int) []peer.ID {
	t.Helper()
	allocator, err := balanced.New(&balanced.Config{AllocateBy: []string{"tag:group", "freespace"}})
	if err != nil {
		t.Fatal(err)
	}
	metrics := api.MetricsSet{}
	for _, c := range all {
		metrics["tag:group"] = append(metrics["tag:group"], api.Metric{Peer: c.ID, Value: c.Group,
			Valid: true, Partitionable: true})
		metrics["freespace"] = append(metrics["freespace"], api.Metric{Peer: c.ID, Weight: int64(c.Share),
			Valid: true})
	}
	holders, err := allocator.Allocate(consensus.AsOperator(t.Context()), api.CidUndef, nil, metrics,
		nil)
	if err != nil || len(holders) < copies {
		t.Fatal(holders, err)
	}
	return holders[:copies]
}

func TestChoose(t *testing.T) {
	all := []Candidate{{"a", "", gib}, {"b", "", gib}, {"c", "", gib}, {"d", "", gib},
		{"full", "", 0}, {"filled", "", 0}}
	for _, c := range []struct {
		name      string
		low, high int
		preferred []peer.ID
		holders   []peer.ID
		want      []peer.ID // in any order
		more      int       // others
		fails     bool
	}{
		{name: "a new pin", low: 2, high: 3, more: 3},
		{name: "fewer peers than it may have", low: 2, high: 9, more: 4},
		{name: "fewer peers than it must have", low: 5, high: 9, fails: true},
		{name: "preferred peers come first", low: 1, high: 2, preferred: []peer.ID{"d", "b"},
			want: []peer.ID{"b", "d"}},
		{name: "a preferred peer that is not there", low: 1, high: 2, preferred: []peer.ID{"x", "b"},
			want: []peer.ID{"b"}, more: 1},
		{name: "enough holders stay", low: 2, high: 3, holders: []peer.ID{"a", "x", "c"},
			want: []peer.ID{"a", "x", "c"}},
		{name: "too few holders are joined by others", low: 2, high: 3, holders: []peer.ID{"a", "x"},
			want: []peer.ID{"a"}, more: 2},
		{name: "full holders stay", low: 2, high: 2, holders: []peer.ID{"full", "filled"},
			want: []peer.ID{"full", "filled"}},
		{name: "a full holder is joined by others", low: 2, high: 2, holders: []peer.ID{"full", "x"},
			want: []peer.ID{"full"}, more: 1},
		{name: "full holders count toward the minimum", low: 5, high: 5, holders: []peer.ID{"full"},
			want: []peer.ID{"full"}, more: 4},
		{name: "a full peer gets no new pin", low: 1, high: 9, preferred: []peer.ID{"full"},
			want: []peer.ID{"a", "b", "c", "d"}},
		{name: "too many holders", low: 1, high: 2, holders: []peer.ID{"c", "a", "b"},
			want: []peer.ID{"a", "c"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := api.PinOptions{ReplicationFactorMin: c.low, ReplicationFactorMax: c.high}
			got, err := Choose("key", o, c.holders, c.preferred, all)
			if (err != nil) != c.fails || len(got) != len(c.want)+c.more {
				t.Fatalf("%v, %v", got, err)
			}
			for _, id := range c.want {
				if !slices.Contains(got, id) {
					t.Errorf("%v lacks %s", got, id)
				}
			}
		})
	}
}

// A member that comes or goes reassigns no pin between the others.
func TestRankIsStable(t *testing.T) {
	all := []Candidate{{"a", "", gib}, {"b", "", gib}, {"c", "", gib}}
	for i := range 100 {
		with, without := Rank(fmt.Sprint(i), all), Rank(fmt.Sprint(i), all[:2])
		if with = slices.DeleteFunc(with, func(id peer.ID) bool { return id == "c" }); !slices.Equal(
			with, without) {
			t.Fatalf("%v and %v", with, without)
		}
	}
}
