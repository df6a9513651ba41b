package overview

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// Missing content has one alert for the cluster, and the fault of a peer has one for that peer.
func TestAlertsOfFailingPins(t *testing.T) {
	const (
		one    = "The peers cannot find the content of 1 pin; retrying."
		two    = "The peers cannot find the content of 2 pins; retrying."
		third  = "peer3 is missing 1 pin; retrying."
		upload = "or unpin it"
	)
	m, c := newModel(t, 3)
	for _, row := range []struct {
		name, pins string // see model.pin
		minimum    int
		faulty     int // on the third peer
		want       []string
		repair     string
	}{
		{"nobody has it", "eee", 0, 0, []string{one}, upload},
		{"the others still search", "fqe", 0, 0, []string{one}, upload},
		{"different holders", "err ree", 1, 0, []string{two}, upload},
		{"another peer has it", "hhe", 0, 0, []string{third}, ""},
		{"both kinds", "eee hhe", 0, 0, []string{third, one}, upload},
		{"a fault beside missing content", "eee", 0, 1, []string{third, one}, upload},
		{"a fault of the only holder", "rre", 1, 1, []string{third}, ""},
		{"a down peer may have it", "eed", 0, 0, []string{one}, "Start the peers that are down"},
		{"nothing fails yet", "ffq", 0, 0, nil, ""},
	} {
		m.clear()
		down := strings.Count(row.pins, "d")
		m.states[2].reachable, c.last = down == 0, derivedCount{}
		o := unfinished(3, down, 2, nil)
		for i := range o.Peers {
			o.Peers[i].ID, o.Peers[i].Public = m.states[i].id.String(), &api.PublicVitals{}
		}
		o.Peers[2].Pins.Faulty = row.faulty
		for letters := range strings.FieldsSeq(row.pins) {
			m.pin(letters, row.minimum, time.Hour)
			for i := range o.Peers {
				o.Peers[i].Pins.Failed += strings.Count(letters[i:i+1], "e")
			}
		}
		recounted, err := c.recount.count(t.Context())
		testkit.Must(t, err)
		for _, o.count = range []*count{recounted, c.count(t.Context(), m.states)} {
			o.complete()
			texts, repairs := pinAlertsOf(o)
			if !slices.Equal(texts, row.want) || !strings.Contains(repairs, row.repair) ||
				strings.Contains(repairs, "disk") ||
				strings.Contains(repairs, upload) != (row.repair == upload) {
				t.Errorf("%+v: got %q with %q", row, texts, repairs)
			}
		}
	}
}

func pinAlertsOf(o draft) (texts []string, repairs string) {
	for _, a := range o.Alerts {
		if a.Kind == api.AlertPins {
			texts, repairs = append(texts, a.Text), repairs+a.Repair
		}
	}
	return texts, repairs
}

// Without a count the cause is unknown, so each peer keeps its alert. With one, the alert of a
// private cluster says where it does not search.
func TestFailingPinsOfAPrivateCluster(t *testing.T) {
	o := unfinished(2, 0, 1, nil)
	o.Peers[0].Pins.Failed, o.Peers[1].Pins.Failed = 1, 1
	o.complete()
	if texts, _ := pinAlertsOf(o); len(texts) != 2 {
		t.Errorf("without a count: got %q, want an alert for each peer", texts)
	}
	o.count = newCount()
	o.count.unfound, o.count.unfoundOn = 1, map[string]int{"a": 1, "b": 1}
	o.complete()
	if texts, _ := pinAlertsOf(o); len(texts) != 1 || !strings.Contains(texts[0], "public_network") {
		t.Errorf("got %q, want one alert that names the setting", texts)
	}
}
