package placement

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

// cluster parses members such as "a", "b:zone2", "c draining" or "d:zone1 used=90". Each has a size
// of 100 bytes.
func cluster(t *testing.T, aim Goal, members ...string) Cluster {
	t.Helper()
	c := Cluster{Goal: aim, Tolerance: Tolerance, NewIDs: map[peer.ID]peer.ID{"old": "c"}}
	for _, text := range members {
		words := strings.Fields(text)
		id, zone, _ := strings.Cut(words[0], ":")
		m := Member{ID: peer.ID(id), Zone: zone, Tags: zone, Size: 100, Used: 50}
		for _, word := range words[1:] {
			presence, isPresence := map[string]Presence{"silent": Silent, "away": Away, "lost": Lost}[word]
			switch {
			case isPresence:
				m.Presence = presence
			case word == "draining":
				m.Draining = true
			case word == "edge":
				m.Edge = true
			default:
				if _, err := fmt.Sscanf(word, "used=%d", &m.Used); err != nil {
					t.Fatalf("member %q: %v", text, err)
				}
			}
		}
		m.FreeSpace = m.Size - m.Used
		c.Members = append(c.Members, m)
	}
	return c
}

func ids(text string) (all []peer.ID) {
	for word := range strings.FieldsSeq(text) {
		all = append(all, peer.ID(word))
	}
	return all
}

// show returns a step as "+a +b -c".
func show(s Step) string {
	var words []string
	for _, id := range slices.Sorted(slices.Values(s.Add)) {
		words = append(words, "+"+string(id))
	}
	for _, id := range slices.Sorted(slices.Values(s.Drop)) {
		words = append(words, "-"+string(id))
	}
	return strings.Join(words, " ")
}

type nextCase struct {
	name    string
	members string // separated by commas
	pin     Pin    // two copies of 5 bytes, unless it says otherwise
	holders string
	want    string
}

// check runs each case with many keys, so that no result depends on the order of the members.
func check(t *testing.T, aim Goal, cases []nextCase) {
	t.Helper()
	for _, test := range cases {
		c, pin := cluster(t, aim, strings.Split(test.members, ",")...), test.pin
		pin.Holders = ids(test.holders)
		if pin.Min == 0 {
			pin.Min, pin.Max = 2, 2
		}
		if pin.Size == 0 {
			pin.Size = 5
		}
		for key := range 50 {
			pin.Key = strconv.Itoa(key)
			step := Next(pin, c)
			got := show(step)
			if pin.Write != nil && CheckWrite(pin, c, step) != nil {
				got = "refused"
			}
			if got != test.want {
				t.Errorf("%s: got %q, want %q", test.name, got, test.want)
				break
			}
		}
	}
}

func TestNeededSteps(t *testing.T) {
	check(t, Copies, []nextCase{
		{"nothing to do", "a, b, c", Pin{}, "a b", ""},
		{"an absent holder stays", "a, b away, c", Pin{}, "a b", ""},
		{"a lost holder is replaced", "a, b lost, c", Pin{}, "a b", "+c -b"},
		{"so is a former member", "a, c", Pin{}, "a x", "+c -x"},
		{"it stays without a replacement", "a, b lost, c used=99", Pin{}, "a b", ""},
		{"and above the minimum", "a, b, c lost, d", Pin{Min: 2, Max: 3}, "a b c", ""},
		{"below the minimum a pin gets its maximum", "a, b, c", Pin{Min: 2, Max: 3}, "a", "+b +c"},
		{"in another zone", "a:1, b:2 lost, c:1, d:2", Pin{}, "a b", "+d -b"},
		{"or in the same, if it must", "a:1, b:2 lost, c:1", Pin{}, "a b", "+c -b"},
		{"room for the lacking blocks is enough", "a, b lost, c used=97",
			Pin{MissingBytes: map[peer.ID]uint64{"c": 3}}, "a b", "+c -b"},
		{"a member with most blocks comes first", "a, b lost, c used=90, d used=0",
			Pin{MissingBytes: map[peer.ID]uint64{"c": 1}}, "a b", "+c -b"},
		{"so does one that gets another version", "a, b lost, c used=90, d used=0",
			Pin{SiblingStep: Step{Add: ids("c")}}, "a b", "+c -b"},
		{"versions drop the same holder", "a, b used=90, c", Pin{SiblingStep: Step{Drop: ids("a")}}, "a b c",
			"-a"},
		{"an heir comes first", "a, b, c used=100", Pin{}, "a old", "+c -old"},
		{"a draining holder is replaced", "a, b draining, c", Pin{}, "a b", "+c -b"},
		{"even a chosen one", "a, b draining, c", Pin{Chosen: ids("b")}, "a b", "+c -b"},
		{"but not by a draining member", "a, b draining, c draining", Pin{}, "a b", ""},
		{"nor by an edge", "a, b draining, c edge", Pin{}, "a b", ""},
		{"a drain keeps the number", "a, b draining, c", Pin{Min: 1, Max: 3}, "a b", "+c -b"},
		{"or leaves the minimum", "a, b draining", Pin{Min: 1, Max: 3}, "a b", "-b"},
		{"a full holder is replaced", "a, b, c", Pin{Failing: ids("b")}, "a b", "+c -b"},
		{"a failed transfer is undone", "a, b, c", Pin{Failing: ids("c")}, "a b c", "-c"},
		{"an interrupted one ends", "a, b used=90, c", Pin{}, "a b c", "-b"},
		{"without spoiling zones", "a:1 used=90, b:2 used=70, c:2", Pin{}, "a b c", "-b"},
		{"or dropping a chosen holder", "a used=90, b used=70, c", Pin{Chosen: ids("a")}, "a b c", "-b"},
		{"this aim does not balance", "a used=90, b, c used=0", Pin{}, "a b", ""},
	})
}

func TestImprovements(t *testing.T) {
	check(t, Spread, []nextCase{
		{"zones are separated", "a:1 used=51, b:1, c:2", Pin{}, "a b", "+c -a"},
		{"unless users chose them", "a:1, b:1, c:2", Pin{Chosen: ids("a b")}, "a b", ""},
		{"a chosen holder returns", "a, b, c", Pin{Chosen: ids("a c")}, "a b", "+c -b"},
		{"another owner's choice keeps the zones", "a:1, b:2, c:3, d:3",
			Pin{Chosen: ids("c d"), ZonesFirst: true}, "a c", ""},
		{"and yields to them", "a:1, c:3 used=51, d:3", Pin{Chosen: ids("d c"), ZonesFirst: true}, "c d",
			"+a -c"},
		{"disks are levelled", "a used=90, b, c used=10", Pin{}, "a b", "+c -a"},
		{"not within the band", "a used=51, b, c used=48", Pin{Size: 1}, "a b", ""},
		{"not if it turns the order round", "a used=60, b, c used=40", Pin{Size: 30}, "a b", ""},
		{"not into one zone", "a:1 used=90, b:2 used=10, c:2 used=10", Pin{}, "a b", ""},
		{"not during a restart", "a used=90, b, c used=10, d away", Pin{}, "a b", ""},
		{"not away from a chosen holder", "a used=90, b used=10, c used=10", Pin{Chosen: ids("a")},
			"a b", ""},
		{"a version follows its family", "a, b, c, d", Pin{SiblingStep: Step{ids("d"), ids("a"), Balance}},
			"a b", "+d -a"},
		{"above the mean it waits", "a:1 used=90, b:2 used=0, c:1 used=70", Pin{}, "a b", ""},
	})
	check(t, Level, []nextCase{
		{"for the last aim", "a:1 used=90, b:2 used=0, c:1 used=70", Pin{}, "a b", "+c -a"},
	})
}

func TestWrites(t *testing.T) {
	via := func(here peer.ID, prefer string) *Write {
		return &Write{Need: 2, Receiver: here, Prefer: ids(prefer)}
	}
	check(t, Copies, []nextCase{
		{"the receiver holds it", "a:1, b:1, c:2", Pin{Write: via("a", "")}, "", "+a +c"},
		{"unless it is full", "a used=100, b, c", Pin{Write: via("a", "")}, "", "+b +c"},
		{"or draining", "a draining, b, c", Pin{Write: via("a", "")}, "", "+b +c"},
		{"or an edge", "a edge, b, c", Pin{Write: via("a", "")}, "", "+b +c"},
		{"early holders keep to zones", "a:1, b:1, c:2", Pin{Write: via("a", "b")}, "", "+b +c"},
		{"chosen ones do not", "a:1, b:1, c:2", Pin{Chosen: ids("a b"), Write: via("c", "")}, "",
			"+a +b"},
		{"it must fit", "a, b used=90, c", Pin{Size: 20, Write: via("a", "")}, "", "+a +c"},
		{"a silent member gets none", "a, b silent, c", Pin{Write: via("a", "")}, "", "+a +c"},
		{"unless there is no other", "a, b silent", Pin{Write: via("a", "")}, "", "+a +b"},
		{"nor is a drain a refusal", "a, b draining", Pin{Write: via("a", "")}, "", "+a +b"},
		{"too few members", "a, b away, c used=100, d edge", Pin{Write: via("a", "")}, "", "refused"},
		{"holders stay", "a, b used=100, c draining", Pin{Write: via("a", "")}, "b c", ""},
		{"an absent one is joined", "a, b away, c", Pin{Write: via("a", "")}, "a b", "+c"},
		{"so is a failing one", "a, b, c", Pin{Failing: ids("b"), Write: via("a", "")}, "a b", "+c"},
		{"not for another claim", "a, b, c away, d", Pin{Min: 3, Max: 3, Write: via("a", "")}, "a b c",
			""},
		{"a drain is left to the mover", "a draining, b, c", Pin{Write: via("b", "")}, "a b c", ""},
		{"zones come before another owner's choice", "a:1, c:3, d:3",
			Pin{Chosen: ids("c d"), ZonesFirst: true, Write: &Write{}}, "a c d", "-d"},
		{"fewer copies keep the zones", "a:1 used=70, b:1, c:2", Pin{Write: &Write{}}, "a b c", "-a"},
	})
}

// A burst of pins spreads by the free space that members have, and a short queue matters little.
func TestBurstSpreads(t *testing.T) {
	const pins, gib = 6000, 1 << 30
	var c Cluster
	for i, queue := range []int{0, 60, 5} {
		size := uint64(i+1) * 100 * gib
		c.Members = append(c.Members,
			Member{ID: peer.ID(strconv.Itoa(i)), Size: size, FreeSpace: size, Queue: queue})
	}
	held := make(map[peer.ID]float64)
	for i := range pins {
		held[Next(Pin{Key: strconv.Itoa(i), Min: 1, Max: 1, Write: &Write{Need: 1}}, c).Add[0]]++
	}
	for _, m := range c.Members {
		if want := float64(pins * m.Size / (600 * gib)); math.Abs(held[m.ID]-want) > want/10 {
			t.Errorf("%s holds %.0f pins, not about %.0f", string(m.ID), held[m.ID], want)
		}
	}
}
