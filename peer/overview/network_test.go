package overview

import (
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/members/topology"
)

// serverAndHomes returns the overview of the server peer1 and two homes. The arguments are indexes.
func serverAndHomes(queried, leader int) draft {
	ids := []peer.ID{"a", "b", "c"}
	connected := func(a, b int) bool { return a == b || a == 0 || b == 0 }
	o := unfinished(3, 0, 5, &api.Copies{})
	o.Asked = ids[queried].String()
	for i, id := range ids {
		p := &o.Peers[i]
		p.ID, p.Consensus.Leader = id.String(), ""
		if connected(i, leader) {
			p.Consensus.Leader = ids[leader].String()
		}
		links := make(map[peer.ID]topology.Link)
		for j, other := range ids {
			links[other] = topology.Link{Up: i != j && connected(i, j), Lost: !connected(i, j)}
		}
		if !connected(i, queried) {
			p.Error, links = "no route", nil
		}
		o.topology = append(o.topology, topology.Member{ID: id, Voter: true, Links: links})
	}
	o.complete()
	return o
}

// alertText returns all alerts with their remedies.
func (d draft) alertText() (text string) {
	for _, a := range d.Alerts {
		text += a.Text + " " + a.Repair + "\n"
	}
	return text
}

func TestMembersThatCannotMeet(t *testing.T) {
	for name, row := range map[string]struct {
		of   draft
		also string
	}{
		"on the server": {serverAndHomes(0, 0), "no peer may be lost right now; losing peer1 stops"},
		"at home":       {serverAndHomes(1, 0), "on a peer that reaches it: peer1."},
		"a home leads":  {serverAndHomes(0, 1), `"underlay peers lead peer1"`},
	} {
		text := row.of.alertText() + human.MayLose(row.of.Overview) + "\n" + row.of.Verdict.Next +
			row.of.Verdict.Text
		for _, want := range []string{"peer2 and peer3 cannot reach each other.", "cluster.announce",
			"The loss of peer1 stops writes", "If peer1 fails, nothing can be changed.", row.also} {
			if !strings.Contains(text, want) {
				t.Errorf("%s: %q is missing in:\n%s", name, want, text)
			}
		}
		// Rolling updates wait for the margin, and waiting does not connect the homes.
		if row.of.MayLose.Voters != 1 || strings.Contains(text, "Start it") ||
			strings.Contains(text, "is down") {
			t.Errorf("%s: a running peer counts as down: %+v\n%s", name, row.of.MayLose, text)
		}
	}
}

func TestManyElectionsNameTheSetting(t *testing.T) {
	for name, row := range map[string]struct {
		stepDowns int
		age       time.Duration
		want      bool
	}{
		"a few":              {2, 0, false},
		"many":               {3, 0, true},
		"an outdated report": {3, time.Hour, false},
	} {
		o := unfinished(3, 0, 5, &api.Copies{})
		o.At = time.Now()
		o.Peers[0].Consensus.StepDowns, o.Peers[1].Consensus.StepDowns = 2, row.stepDowns
		o.Peers[1].Seen = o.At.Add(-row.age)
		o.complete()
		if strings.Contains(o.alertText(), "cluster.heartbeat") != row.want {
			t.Errorf("%s: the alerts are %q", name, o.alertText())
		}
	}
}
