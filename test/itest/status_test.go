package itest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"
)

// pinStatus is a line of GET /pins.
type pinStatus struct {
	Cid     string
	Name    string
	PeerMap map[string]struct {
		Peername string
		Status   string
		Error    string
	} `json:"peer_map"`
}

// statuses returns the status of all pins, as a peer reports them.
func (p *Peer) statuses(query string) ([]pinStatus, error) {
	body, err := p.Do(http.MethodGet, "/pins"+query)
	if err != nil {
		return nil, err
	}
	var all []pinStatus
	for line := range strings.Lines(string(body)) {
		var s pinStatus
		if err := json.Unmarshal([]byte(line), &s); err != nil {
			return nil, fmt.Errorf("line %d: %w", len(all)+1, err)
		}
		all = append(all, s)
	}
	return all, nil
}

// summary returns a line for each pin, with its name and its status on each peer.
func summary(all []pinStatus) string {
	var lines []string
	for _, s := range all {
		var peers []string
		for _, p := range s.PeerMap {
			peers = append(peers, p.Peername+" "+p.Status)
		}
		sort.Strings(peers)
		lines = append(lines, s.Name+": "+strings.Join(peers, ", "))
	}
	sort.Strings(lines)
	return strings.Join(lines, "\n")
}

// Every peer reports the status of every pin on all peers, also of pins that other peers hold or
// that cannot be fetched. A peer that is down has an error status for each of its pins.
func TestStatusOfAllPins(t *testing.T) {
	t.Parallel()
	c := Start(t)
	const many = 3000 // more than a peer reads at a time
	var lines, want []string
	for i := range many {
		name := fmt.Sprintf("pin %04d", i)
		lines = append(lines, fmt.Sprintf(`{"cid":%q,"name":%q}`, InlineCID(name), name))
		want = append(want, name+": peer1 pinned, peer2 pinned, peer3 pinned")
	}
	answers, err := c.Peers[0].bulk(strings.NewReader(strings.Join(lines, "\n")))
	if failed := func(a bulkResult) bool { return a.Status != http.StatusOK }; err != nil ||
		len(answers) != many || slices.ContainsFunc(answers, failed) {
		t.Fatalf("%d answers to a bulk request, %v, want %d with status 200", len(answers), err, many)
	}
	one := InlineCID("on one peer")
	c.must(c.Peers[1].Do(http.MethodPost,
		"/pins/"+one+"?name=one&replication-min=1&replication-max=1&user-allocations="+
			c.Peers[2].ID))
	want = append(want, "one: peer1 remote, peer2 remote, peer3 pinned")
	c.must(c.Peers[2].Do(http.MethodPost, "/pins/"+missingCID+"?name=nowhere"))
	want = append(want, "nowhere: peer1 pinning, peer2 pinning, peer3 pinning")
	sort.Strings(want)
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error { return p.shows("", strings.Join(want, "\n")) })
	}
	if err := c.Peers[0].shows("?filter=remote", "one: peer1 remote, peer2 remote"); err != nil {
		t.Error(err)
	}

	c.Kill(c.Peers[1])
	for i, line := range want {
		line = strings.NewReplacer("peer2 pinned", "peer2 cluster_error", "peer2 pinning",
			"peer2 cluster_error").Replace(line)
		want[i] = line
	}
	Eventually(t, time.Minute, func() error { return c.Peers[0].shows("", strings.Join(want, "\n")) })
	if err := c.Peers[2].shows("?filter=remote", "one: peer1 remote, peer2 remote"); err != nil {
		t.Error(err)
	}
	c.allAgree(t)
	c.Restart(c.Peers[1])
	c.AwaitReady(c.Peers...)
	c.must(c.Peers[0].Do(http.MethodDelete, "/pins/"+missingCID))
}

// shows returns nil if the peer reports this status of all pins.
func (p *Peer) shows(query, want string) error {
	all, err := p.statuses(query)
	if err != nil {
		return err
	}
	if got := summary(all); got != want {
		return fmt.Errorf("status of all pins on %s:\n%s\nwant\n%s", p.Name, excerpt(got, want),
			excerpt(want, got))
	}
	return nil
}

// excerpt returns the first lines of a text that differ from another one.
func excerpt(text, other string) string {
	lines, others := strings.Split(text, "\n"), strings.Split(other, "\n")
	for i, line := range lines {
		if i >= len(others) || line != others[i] {
			return fmt.Sprintf("%d lines, from line %d: %s", len(lines), i,
				strings.Join(lines[i:min(i+4, len(lines))], "; "))
		}
	}
	return fmt.Sprintf("%d lines", len(lines))
}

// page returns one page of a list, and the cursor of the next one.
func (p *Peer) page(url string) (names []string, next string, err error) {
	resp, err := p.http.Get(p.REST + url)
	if err != nil {
		return nil, "", err
	}
	next = resp.Header.Get("X-Underlay-Next")
	body, err := ReadResponse(resp)
	if err != nil {
		return nil, "", err
	}
	for line := range strings.Lines(string(body)) {
		var item struct{ Name string }
		if err := json.Unmarshal([]byte(line), &item); err != nil {
			return nil, "", err
		}
		names = append(names, item.Name)
	}
	return names, next, nil
}

// pages reads a list page by page, each from another peer.
func (c *Cluster) pages(url string) (names []string, pages int) {
	c.t.Helper()
	for after := ""; ; pages++ {
		page, next, err := c.Peers[pages%len(c.Peers)].page(url + "&after=" + after)
		if err != nil {
			c.t.Fatal(err)
		}
		names = append(names, page...)
		if after = next; after == "" {
			return names, pages + 1
		}
	}
}

// Lists can be filtered by name, metadata and status, and read page by page through any peer.
func testListingsBySelection(t *testing.T, c *Cluster) {
	var lines []string
	for i := range 100 {
		name := fmt.Sprintf("%s/%02d", []string{"red", "green"}[i%2], i)
		lines = append(lines, fmt.Sprintf(`{"cid":%q,"name":%q,"metadata":{"tens":"%d","color":%q}}`,
			InlineCID(name), name, i/10, name[:3]))
	}
	if _, err := c.Peers[0].bulk(strings.NewReader(strings.Join(lines, "\n"))); err != nil {
		t.Fatal(err)
	}
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error {
			all, err := p.statuses("?filter=pinned")
			if err == nil && len(all) < 100 {
				err = fmt.Errorf("%d pins are pinned on %s, want 100", len(all), p.Name)
			}
			return err
		})
	}
	for _, list := range []string{"/pins?", "/allocations?"} {
		for query, want := range map[string]struct{ items, pages int }{
			"name-prefix=red%2F&limit=7":          {50, 8},
			"name-prefix=red%2F&limit=50":         {50, 1},
			"name=red":                            {0, 1},
			"name=red%2F00&limit=5":               {1, 1},
			"name-prefix=red":                     {50, 1},
			"meta-tens=3&limit=3":                 {10, 4},
			"meta-tens=3&meta-color=gre&limit=2":  {5, 3},
			"meta-tens=&name-prefix=green%2F1":    {5, 1},
			"limit=30":                            {100, 4},
			"name-prefix=blue&limit=10":           {0, 1},
			"name-prefix=red&filter=all&limit=30": {50, 2},
		} {
			if list == "/pins?" {
				query = strings.Replace(query, "filter=all", "filter=pinned", 1)
			}
			names, pages := c.pages(list + query)
			sort.Strings(names)
			distinct := slices.Compact(slices.Clone(names))
			if len(names) != want.items || len(distinct) != want.items || pages != want.pages {
				t.Errorf("%s%s: %d items, %d of them different, on %d pages; want %d on %d pages", list, query,
					len(names), len(distinct), pages, want.items, want.pages)
			}
		}
		for _, bad := range []string{"limit=0", "limit=10001", "limit=many", "meta-=x", "after=nonsense",
			"name-prefix=red&after=Zm9v"} {
			_, _, err := c.Peers[1].page(list + bad)
			if status, ok := errors.AsType[*StatusError](err); !ok || status.Code != http.StatusBadRequest {
				t.Errorf("%s%s: %v, want status 400", list, bad, err)
			}
		}
	}
	if names, _ := c.pages("/pins?name-prefix=red&filter=error&limit=5"); len(names) != 0 {
		t.Errorf("pins with filter=error: %v, want none", names)
	}
}

// While a peer fetches a pin, the status shows the blocks that it already has.
func testStatusShowsProgress(t *testing.T, c *Cluster) {
	leaf := c.Peers[0].mustAdd(t, []byte("a leaf that is there"), "pin=false&cid-version=1")
	// Two blocks of the DAG are on one peer, and the third is missing.
	root, err := c.Peers[0].putDAG("", fmt.Sprintf(`{"leaf":{"/":%q},"nowhere":{"/":%q}}`, leaf,
		missingCID))
	if err != nil {
		t.Fatal(err)
	}
	c.must(c.Peers[1].Do(http.MethodPost, "/pins/"+root))
	for _, url := range []string{"/pins/" + root, "/pins", "/pins?cids=" + root, "/pins?limit=1"} {
		Eventually(t, time.Minute, func() error {
			var s struct {
				PeerMap map[string]struct {
					Status   string
					Progress struct{ Nodes, Bytes int }
				} `json:"peer_map"`
			}
			if err := c.Peers[2].get(url, &s); err != nil {
				return err
			}
			for id, p := range s.PeerMap {
				if p.Status != "pinning" || p.Progress.Nodes != 2 ||
					p.Progress.Bytes < len("a leaf that is there") {
					return fmt.Errorf("%s: status on %s is %+v, want pinning with two blocks", url, id, p)
				}
			}
			return nil
		})
	}
	c.must(c.Peers[0].Do(http.MethodDelete, "/pins/"+root))
}
