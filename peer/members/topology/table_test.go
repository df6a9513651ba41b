package topology

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/libp2p/go-libp2p/core/peer"
)

// links has the round trips in milliseconds, by the letters of two members. Other links are lost.
type links map[string]float64

// network returns the table of members that are named by letters. Capitals are voters.
func network(members string, all links) (t Table) {
	for _, a := range members {
		m := Member{ID: peer.ID(a), Voter: unicode.IsUpper(a), Links: make(map[peer.ID]Link)}
		for _, b := range members {
			ms := all[string(a)+string(b)] + all[string(b)+string(a)]
			took := time.Duration(ms * float64(time.Millisecond))
			m.Links[peer.ID(b)] = Link{Up: ms > 0, Lost: ms == 0 && a != b, Fastest: took, Median: took}
		}
		t = append(t, m)
	}
	return t
}

// with changes one row.
func (t Table) with(row int, change func(*Member)) Table {
	change(&t[row])
	return t
}

// withLink replaces both reports of a link.
func (t Table) withLink(a, b int, l Link) Table {
	t[a].Links[t[b].ID], t[b].Links[t[a].ID] = l, l
	return t
}

func (t Table) letters() (all string) {
	for _, m := range t {
		all += string(m.ID)
	}
	return all
}

func noReport(m *Member) { m.Links = nil }
func stopping(m *Member) { m.UnfitReason = "it is stopping" }

// homes has a server B, and the homes A and C.
func homes() Table { return network("ABC", links{"AB": 20, "BC": 20}) }

// distant has B and C at one site, and A far away.
func distant() Table { return network("ABC", links{"AB": 120, "AC": 120, "BC": 1}) }

func TestBetterLeadersThanA(t *testing.T) {
	busy := Link{Up: true, Fastest: time.Millisecond, Median: 80 * time.Millisecond}
	for name, row := range map[string]struct {
		table Table
		want  string
	}{
		"alone":                 {network("A", nil), ""},
		"one LAN":               {network("ABC", links{"AB": 2, "AC": 3, "BC": 0.1}), ""},
		"a gain of 9 ms":        {network("ABC", links{"AB": 10, "AC": 10, "BC": 1}), ""},
		"a gain of 10 ms":       {network("ABC", links{"AB": 11, "AC": 11, "BC": 1}), "BC"},
		"exactly half":          {network("ABC", links{"AB": 100, "AC": 100, "BC": 50}), ""},
		"a distant leader":      {distant(), "BC"},
		"a distant follower":    {network("ABC", links{"AB": 1, "AC": 120, "BC": 120}), ""},
		"a busy leader":         {distant().withLink(0, 1, busy), ""},
		"one lucky round trip":  {distant().withLink(1, 2, busy), ""},
		"leader not measured":   {distant().withLink(0, 1, Link{Up: true}), ""},
		"others not measured":   {distant().withLink(1, 2, Link{Up: true}), ""},
		"one is stopping":       {distant().with(1, stopping), "C"},
		"one sends no report":   {distant().with(1, noReport), "C"},
		"near only to a spare":  {network("ABc", links{"AB": 120, "Ac": 120, "Bc": 1}), ""},
		"a home leads":          {homes().with(2, noReport), "B"},
		"the server is silent":  {homes().with(1, noReport), ""},
		"the server is a spare": {network("ABCd", links{"AB": 9, "Ad": 9, "Bd": 9, "Cd": 9}), ""},
		"a member is dead":      {network("ABC", links{"AB": 1}).with(2, noReport), ""},
		"reach beats speed":     {network("ABCd", links{"AB": 1, "AC": 99, "BC": 99, "Cd": 99}), "C"},
		"the best comes first":  {network("ABCd", links{"AB": 99, "AC": 99, "BC": 1, "Cd": 1}), "CB"},
		"speed cuts nobody off": {network("ABCde",
			links{"AB": 99, "AC": 99, "BC": 1, "Ad": 1, "Be": 1}), ""},
		"many spares, no majority": {network("ABCDEfgh",
			links{"AB": 1, "AC": 1, "Bf": 1, "Bg": 1, "Bh": 1}), ""},
	} {
		if got := row.table.BetterLeaders("A").letters(); got != row.want {
			t.Errorf("%s: %q are better, want %q", name, got, row.want)
		}
	}
}

// On a network that does not change, no member gets the lead twice.
func TestLeadComesToRest(t *testing.T) {
	const members = "ABCDEfg"
	moves := 0
	for seed := range uint64(500) {
		random, all := rand.New(rand.NewPCG(seed, 0)), links{}
		for i, a := range members {
			for _, b := range members[:i] {
				all[string(a)+string(b)] = []float64{0, 1, 1, 15, 40, 120, 300}[random.IntN(7)]
			}
		}
		table, led := network(members, all), "A"
		for better := table.BetterLeaders("A"); len(better) > 0; moves++ {
			next := better[0].ID
			if strings.Contains(led, string(next)) {
				t.Fatalf("seed %d: after %s, the lead returns to %s", seed, led, string(next))
			}
			led, better = led+string(next), table.BetterLeaders(next)
		}
	}
	if moves == 0 {
		t.Error("the lead never moved")
	}
}

func TestPoorSuccessorsOfB(t *testing.T) {
	for name, row := range map[string]struct {
		table Table
		want  string
	}{
		"one LAN":                  {network("ABC", links{"AB": 2, "AC": 3, "BC": 0.1}), ""},
		"a distant voter":          {distant().with(1, stopping), "A"},
		"the near one is stopping": {distant().with(2, stopping), "C"},
		"two homes":                {homes(), ""},
	} {
		got := ""
		for _, id := range row.table.PoorSuccessors("B") {
			got += string(id)
		}
		if got != row.want {
			t.Errorf("%s: %q are passed over, want %q", name, got, row.want)
		}
	}
}

func TestPartitions(t *testing.T) {
	justStarted := func(m *Member) { m.Links["A"] = Link{} }
	for name, row := range map[string]struct {
		table               Table
		cutFromA, essential string
	}{
		"all links work":       {distant(), "", ""},
		"seen from the server": {homes(), "C", "B"},
		"seen from a home":     {homes().with(2, noReport), "C", "B"},
		"a home just started":  {homes().with(2, justStarted), "", ""},
		"the homes are silent": {homes().with(0, noReport).with(2, noReport), "", ""},
		"a member is dead":     {network("ABC", links{"AB": 1}).with(2, noReport), "", ""},
		"two servers": {network("ABCDE",
			links{"AD": 9, "BD": 9, "CD": 9, "AE": 9, "BE": 9, "CE": 9, "DE": 1}), "BC", ""},
		"an edge at home": {network("ABCd", links{"AB": 1, "AC": 1, "BC": 1, "Bd": 9}), "d", ""},
	} {
		table := row.table
		cut := table.filter(func(m Member) bool { return table.Disconnected(table[0], m) }).letters()
		essential := table.filter(table.IsEssential).letters()
		if cut != row.cutFromA || essential != row.essential {
			t.Errorf("%s: A cannot reach %q, and %q are essential", name, cut, essential)
		}
	}
}
