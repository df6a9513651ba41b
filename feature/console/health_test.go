package console_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/metrics"
	"github.com/underlay/underlay/peer/link"
)

// connected returns n peers that are all connected, named peer1 and so on.
func connected(n int) (all link.Replies[api.Links]) {
	for i := range n {
		a := link.Reply[api.Links]{ID: peer.ID(fmt.Sprint("id", i)), Name: fmt.Sprint("peer", i+1),
			Value: api.Links{Node: fmt.Sprint("node", i)}}
		for j := range n {
			if j != i {
				a.Value.Peers = append(a.Value.Peers, peer.ID(fmt.Sprint("id", j)).String())
				a.Value.Swarm = append(a.Value.Swarm, fmt.Sprint("node", j))
			}
		}
		all.All = append(all.All, a)
	}
	return all
}

// lines counts the links of a state in the graph.
func lines(page, state string) int {
	return len(regexp.MustCompile(`<line class="link (?:peers|nodes|own) `+state+
		`"`).FindAllString(page, -1))
}

// The graph has space for any number of peers, each in its own place.
func TestGraph(t *testing.T) {
	for _, n := range []int{1, 2, 3, 15} {
		page := get(newConsole(t, &fake{links: connected(n)}), "/ui/health").Body.String()
		trees := make(map[string]bool)
		for _, m := range regexp.MustCompile(`<circle class="vertex (?:peer|node) good" cx="(\d+)" cy="(\d+)" r="\d+">`).FindAllStringSubmatch(page, -1) {
			trees[m[1]+","+m[2]] = true
		}
		if len(trees) != 2*n || lines(page, "good") != n*n || lines(page, "(?:warn|bad)") != 0 {
			t.Errorf("%d peers: %d places, %d links, %d faults", n, len(trees), lines(page, "good"),
				lines(page, "(?:warn|bad)"))
		}
		if n > 1 && !strings.Contains(page, "peers and their IPFS nodes are connected.") {
			t.Errorf("%d peers: the page does not say so", n)
		}
	}
}

// The graph and its summary show missing connections.
func TestGraphWithFaults(t *testing.T) {
	f := &fake{links: connected(4)}
	all := f.links.All
	all[0].Value.Peers = all[0].Value.Peers[1:] // only peer2 reports this connection
	all[0].Value.Swarm = append(all[0].Value.Swarm, "stranger")
	all[3] = link.Reply[api.Links]{ID: all[3].ID, Name: "<b>peer4",
		Err: errors.New("no route")}
	page := get(newConsole(t, f), "/ui/health").Body.String()
	// The others report their connections to peer4. Its node is unknown.
	if good, warn, bad := lines(page, "good"), lines(page, "warn"), lines(page, "bad"); good != 8 ||
		warn != 4 || bad != 4 {
		t.Errorf("%d are good, %d half, %d bad", good, warn, bad)
	}
	wantParts(t, page,
		"7 of 12 connections are missing, or reported by one side only: peer1 and peer2; ",
		"2 of 3; missing: peer2", "2 of 3; missing: &lt;b&gt;peer4; 1 outside the cluster",
		"does not answer",
		"&lt;b&gt;peer4 ✕")
	if strings.Contains(page, "<b>peer4") {
		t.Error("a name has become markup")
	}
}

func hourOf(at int64, values ...float64) metrics.Hour {
	h := metrics.Hour{Interval: 10, Lines: []metrics.Line{{Name: "commit", Unit: "s"},
		{Name: "memory", Unit: "bytes"}}}
	for i, v := range values {
		commit := &v
		if v < 0 {
			commit = nil
		}
		memory := 3 * float64(1<<20)
		h.Samples = append(h.Samples, metrics.Sample{At: at + 10*int64(i),
			Values: []*float64{commit, &memory}})
	}
	return h
}

// The charts combine the samples of all peers, and the tables have the same values.
func TestHour(t *testing.T) {
	f := &fake{links: connected(3)}
	f.hours.All = []link.Reply[metrics.Hour]{
		{ID: "a", Name: "a", Value: hourOf(1003, .002, -1, .0045)},
		{ID: "b", Name: "b", Value: hourOf(1018, .001)},
		{ID: "c", Name: "c", Err: errors.New("no route")},
	}
	c := newConsole(t, f)
	page := get(c, "/ui/health").Body.String()
	row := regexp.MustCompile(`(?s)id="title-commit">.*?</figure>`).FindString(page)
	wantParts(t, row, "<small>ms</small>", ">4.5<", ">2<", ">1<", "hue-0 dash-0",
		"hue-1 dash-1", `data-label="Max">–<`)
	wantParts(t, page, "Memory<small>MiB</small>", ">3<", "No data from c: no answer.")
	w := get(c, "/ui/health/hour")
	var hour struct {
		Times   []int64
		Figures []struct {
			Name  string
			Unit  string
			Scale float64
			Lines []struct {
				Label  string
				Values []*float64
			}
		}
	}
	if err := json.Unmarshal(w.Body.Bytes(), &hour); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%d %v", w.Code, err)
	}
	commit := hour.Figures[0]
	if len(hour.Times) != 3 || hour.Times[0] != 1000 || commit.Name != "commit" ||
		commit.Unit != "ms" || commit.Scale != .001 || len(commit.Lines) != 3 {
		t.Fatalf("%+v", hour)
	}
	if v := commit.Lines[0].Values; v[1] != nil || *v[0] != .002 || *v[2] != .0045 {
		t.Errorf("a has %v", v)
	}
	if v := commit.Lines[1].Values; v[0] != nil || *v[1] != .001 || v[2] != nil {
		t.Errorf("b has %v", v)
	}
	if zipped := get(c, "/ui/health/hour", "Accept-Encoding", "gzip"); zipped.Header().Get(
		"Content-Encoding") != "gzip" {
		t.Error("the values are not compressed")
	}
}

// The page works for a single peer without samples.
func TestHealthWithoutSamples(t *testing.T) {
	c := newConsole(t,
		&fake{hours: link.Replies[metrics.Hour]{All: []link.Reply[metrics.Hour]{
			{ID: "a", Name: "a"}}}})
	if w := get(c, "/ui/health"); w.Code != http.StatusOK {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if w := get(c, "/ui/health/hour"); !strings.HasPrefix(w.Body.String(), `{"times":[],`) {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
