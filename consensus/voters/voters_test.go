package voters

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

// parse reads members such as "a1:VL b1:Vs c2". The first letter is the zone. The flags are Voter,
// Leader, Draining and Edge, and answers, silent and lost.
func parse(text string) (members []Member) {
	for word := range strings.FieldsSeq(text) {
		name, flags, _ := strings.Cut(word, ":")
		has := func(flag string) bool { return strings.Contains(flags, flag) }
		m := Member{ID: peer.ID(name), Zone: name[:1], Voter: has("V"), Leader: has("L"),
			Draining: has("D"), Ineligible: has("E")}
		for flag, health := range map[string]Health{"a": Responsive, "s": Silent, "l": Lost} {
			if has(flag) {
				m.Health = health
			}
		}
		members = append(members, m)
	}
	return members
}

// apply takes the next step, and describes it: +promoted, -demoted, >new leader, or nothing.
func apply(members []Member, limit int) (did string) {
	step := Next(members, limit)
	for i := range members {
		m := &members[i]
		switch {
		case slices.Contains(step.Promote, m.ID):
			m.Voter = true
			did += "+" + string(m.ID)
		case step.Demote == m.ID:
			m.Voter = false
			did += "-" + string(m.ID)
		case len(step.Successors) > 0:
			m.Leader = m.ID == step.Successors[0]
			did = ">" + string(step.Successors[0])
		}
	}
	return did
}

func TestNext(t *testing.T) {
	for _, c := range []struct {
		name    string
		limit   int
		members string
		want    string
	}{
		{"new members get votes together", 5, "a1:VL a2 a3 a4", "+a2+a3+a4"},
		{"but only stable ones", 5, "a1:VL a2:a a3:s a4:l", ""},
		{"a small cluster keeps every vote", 5, "a1:VLD a2:Vl a3:Vs a4:VD b1:V", ""},
		{"no limit", 0, "a1:VL a2:V a3:V a4:V a5:V a6:Vl a7 a8:E", "+a7"},
		{"a spare stays one", 3, "a1:VL a2:V a3:V a0", ""},
		{"a restart moves nothing", 3, "a1:VL b1:V c1:Vs c2", ""},
		{"a lost voter leaves first", 3, "a1:VL b1:V c1:Vl a2 c2", "-c1 +c2"},
		{"one after the other", 5, "a1:VL a2:Vl b1:V b2:Vl c1:V a3 b3", "-b2 -a2 +a3+b3"},
		{"a lost voter waits for a stable spare", 3, "a1:VL b1:V c1:Vl c2:a c3:s c4:E", ""},
		{"a lost zone", 3, "a1:VL b1:V c1:Vl a2 c2:l", "-c1 +a2"},
		{"a zone returns", 3, "a1:VL a2:V b1:V c1", "+c1 -a2"},
		{"but not during a restart", 3, "a1:VL a2:V b1:Vs c1", ""},
		{"three zones", 5, "a1:VL a2:V a3:V a4:V a5:V b1 b2 c1 c2",
			"+b1 -a5 +c1 -a4 +b2 -a3"},
		{"more zones than votes", 3, "a1 b1 c1:V d1:V e1:VL", ""},
		{"surplus", 3, "a1:V a2:V a3:VL b1:Vs b2:V c1:V", "-b1 -a2 -a1"},
		{"surplus of a new leader", 3, "a1:VLa a2:Va a3:Va a4:Va", ""},
		{"a draining voter", 3, "a1:VL b1:V c1:VD c2", "+c2 -c1"},
		{"a draining leader", 3, "a1:VLD b1:V c1:V a2", ">b1 +a2 -a1"},
		{"zones come before drains", 3, "a1:VL b1:V c1:VD a2", ""},
		{"a draining spare is better than none", 3, "a1:VL a2:V a3:Vl a4:D", "-a3 +a4"},
		{"an edge votes", 5, "a1:VLa a2:Va e1:VEa", "-e1"},
		{"an edge leads", 5, "a1:Va a2:Va e1:VLEa", ">a1 -e1"},
		{"an edge is needed for the majority", 5, "a1:VL a2:Vl e1:VE", ""},
		{"until a spare is stable", 3, "a1:VL a2:Vs e1:VE a3", "+a3 -e1"},
		{"an edge is the only voter", 5, "e1:VLE e2:E", ""},
		{"until a member joins", 5, "e1:VLE e2:E a1", "+a1 >a1 -e1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			members := parse(c.members)
			var steps []string
			for did := apply(members, c.limit); did != "" && len(steps) < 20; {
				steps = append(steps, did)
				did = apply(members, c.limit)
			}
			if got := strings.Join(steps, " "); got != c.want {
				t.Errorf("the steps for %s are %q, want %q", c.members, got, c.want)
			}
		})
	}
}

// Members fail, return, drain and become edges between the steps. Every step keeps the promises,
// and in the end the votes are in the right places.
func TestSchedules(t *testing.T) {
	for seed := range uint64(2000) {
		if err := runSchedule(rand.New(rand.NewPCG(seed, 0))); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func runSchedule(rng *rand.Rand) error {
	limit, zones := 3+2*rng.IntN(3), 1+rng.IntN(4)
	members := make([]Member, 1+rng.IntN(13))
	for i := range members {
		members[i] = Member{ID: peer.ID(fmt.Sprint(i)), Zone: fmt.Sprint(rng.IntN(zones)),
			Voter: i == 0 || rng.IntN(2) == 0, Leader: i == 0}
	}
	for range 30 {
		disturb(rng, members)
		if _, err := checkedStep(members, limit); err != nil {
			return err
		}
	}
	for i := range members { // restarts end
		if members[i].Health != Lost {
			members[i].Health = Stable
		}
	}
	for range 3 * len(members) {
		did, err := checkedStep(members, limit)
		if err != nil {
			return err
		}
		if did == "" {
			return checkResult(members, limit)
		}
	}
	return fmt.Errorf("the steps do not end: %+v", members)
}

// disturb changes one member, unless that loses the leader or the majority.
func disturb(rng *rand.Rand, members []Member) {
	m := &members[rng.IntN(len(members))]
	before := *m
	switch rng.IntN(8) {
	case 0:
		m.Draining = !m.Draining
	case 1:
		m.Ineligible = !m.Ineligible
	default:
		m.Health = Health(rng.IntN(4))
	}
	if _, margin := count(members); margin < 0 || m.Leader && !m.responds() {
		*m = before
	}
}

// count returns the number of voters, and how many more of them may fail.
func count(members []Member) (voters, margin int) {
	for _, m := range members {
		if m.Voter {
			voters++
		}
		if m.Voter && m.responds() {
			margin++
		}
	}
	return voters, margin - (voters/2 + 1)
}

func checkedStep(members []Member, limit int) (did string, err error) {
	before := slices.Clone(members)
	votersBefore, marginBefore := count(before)
	did = apply(members, limit)
	voters, margin := count(members)
	mayShrink := votersBefore > limit
	for i, m := range members {
		mayShrink = mayShrink || m.Ineligible && before[i].Voter && !m.Voter
		if m.Voter && !before[i].Voter && (m.Ineligible || m.Health != Stable) {
			return "", fmt.Errorf("%s promotes an unfit member of %+v", did, before)
		}
		if m.Leader && (!m.Voter || !m.responds()) {
			return "", fmt.Errorf("%s leaves an unfit leader of %+v", did, before)
		}
	}
	if margin < 0 || margin < marginBefore && !mayShrink {
		return "", fmt.Errorf("%s lets fewer voters of %+v fail", did, before)
	}
	if voters > votersBefore && voters > limit+1 && marginBefore > 0 {
		return "", fmt.Errorf("%s makes too many voters of %+v", did, before)
	}
	return did, nil
}

// checkResult checks the voters, if enough members are fit to vote.
func checkResult(members []Member, limit int) error {
	fit := 0
	inZone := make(map[string]int)
	for _, m := range members {
		if !m.Ineligible && m.Health == Stable {
			fit++
		}
		if m.Voter {
			inZone[m.Zone]++
		}
	}
	if fit < limit {
		return nil
	}
	if voters, _ := count(members); voters != limit {
		return fmt.Errorf("%d voters, want %d: %+v", voters, limit, members)
	}
	for _, voter := range members {
		for _, spare := range members {
			if !voter.Voter || spare.Voter || spare.Ineligible || spare.Health != Stable {
				continue
			}
			if inZone[voter.Zone] > inZone[spare.Zone]+1 ||
				voter.Zone == spare.Zone && voter.Draining && !spare.Draining {
				return fmt.Errorf("%s should have the vote of %s: %+v", spare.ID, voter.ID, members)
			}
		}
		if voter.Voter && (voter.Ineligible || voter.Health == Lost) {
			return fmt.Errorf("%s must not vote: %+v", voter.ID, members)
		}
	}
	return nil
}
