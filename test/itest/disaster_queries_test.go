package itest

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// query is a request of an account, in the form "API path".
type query struct{ account, request string }

// queryResults has the result of each query.
type queryResults map[query]string

func (inv *inventory) addQueries(account string, requests ...string) {
	for _, request := range requests {
		inv.queries = append(inv.queries, query{account, request})
	}
}

// localParts matches the parts of responses that depend on the machines, or on the request.
var localParts = regexp.MustCompile(`127\.0\.0\.1:\d+|"(allocations|delegates)":(\[.*?\]|null)|` +
	`,"info":\{.*?\}|"(last_used|local_url)":"[^"]*",?|<(RequestId|HostId)>.*?</\w+>|` +
	`"state":"(refreshing|complete)","refreshed":"[^"]*"`) // a restore refreshes each mirror

// runQuery returns a peer's response, in a form that is the same for all peers of all clusters.
func (inv *inventory) runQuery(p *Peer, q query) (string, error) {
	api, path, _ := strings.Cut(q.request, " ")
	var a storedResponse
	var err error
	switch token := inv.tokens[q.account]; api {
	case "rest":
		a.status, a.body, err = p.tryBody(http.MethodGet, path, token)
	case "rpc":
		a.status, a.body, err = p.tryBody(http.MethodPost, "/api/v0/"+path, token)
	case "psa":
		a.status, a.body, err = p.tryBody(http.MethodGet, p.PSA+path, token)
	case "gateway":
		a.status, a.body, err = p.tryBody(http.MethodGet, p.Gateway+path+"?gatewayKey="+inv.gatewayKey,
			"")
	case "s3":
		a, err = p.signedS3(inv.keys[q.account], "GET "+path, nil)
	case "sign": // an Ed25519 key always gives the same signature
		var signature []byte
		signature, err = p.As(token).Upload("key/sign?key="+path, []byte("text"))
		a.status, a.body = http.StatusOK, string(signature)
	}
	if !utf8.ValidString(a.body) {
		a.body = fmt.Sprint(len(a.body), " bytes ", shortHash(a.body))
	}
	text := fmt.Sprintln(a.status) + localParts.ReplaceAllString(a.body, "")
	for _, name := range slices.Sorted(maps.Keys(a.header)) {
		if !slices.Contains([]string{"Date", "X-Amz-Request-Id", "X-Amz-Id-2", "X-Request-Id",
			peerHeader}, name) {
			text += fmt.Sprintln(name, a.header[name])
		}
	}
	return text, err
}

// record returns the responses of the cluster. It adds queries about the claims and all bytes of
// each pin.
func (inv *inventory) record() queryResults {
	inv.t.Helper()
	p := inv.Peers[0]
	inv.awaitHeld()
	pins, err := p.Allocations()
	inv.must(nil, err)
	for cid, pin := range pins {
		bytes := "rpc dag/export?arg="
		if strings.Contains(pin, `"mode":"direct"`) {
			bytes = "rpc block/get?arg="
		}
		inv.addQueries("", bytes+cid, "rest /allocations/"+cid, "rest /pins/"+cid+"/claims")
	}
	inv.addQueries("", "rest /deny", "rest /names", "rest /history/names", "rest /access/tenants",
		"rest /access/users", "rpc key/list", "rpc files/stat?arg=/", "psa /pins?"+anyStatus)
	// The denied pin, the name that is down, two deleted objects and the bucket of another account.
	const refusals = 5
	var refused []string
	all := make(queryResults)
	for _, q := range inv.queries {
		all[q], err = inv.runQuery(p, q)
		inv.must(nil, err)
		if !strings.HasPrefix(all[q], "200") {
			refused = append(refused, fmt.Sprintf("%s: %.3s", q.request, all[q]))
		}
	}
	if len(refused) != refusals {
		inv.t.Errorf("want %d refusals, got %q", refusals, refused)
	}
	return all
}

// expect runs each query in want once. The peers take turns, beginning at index first.
func (inv *inventory) expect(when string, want queryResults, first int) {
	inv.t.Helper()
	peers := inv.running()
	for i, q := range inv.queries {
		p := peers[(first+i)%len(peers)]
		if want[q] == "" {
			continue
		}
		if got, err := inv.runQuery(p, q); err != nil || got != want[q] {
			inv.t.Errorf("%s, %s answers %q of %q with %v\n%s\nwant\n%s", when, p.Name, q.request,
				q.account, err, got, want[q])
		}
	}
}

// awaitHeld waits until all holders have their pins.
func (s *site) awaitHeld() {
	s.t.Helper()
	Eventually(s.t, time.Minute, func() error { return s.allHeld() })
}

// allHeld returns nil if each pin has a holder, and all its holders have it.
func (s *site) allHeld() error {
	all, err := s.running()[0].statuses("")
	for _, pin := range all {
		counts := make(map[string]int)
		for _, on := range pin.PeerMap {
			counts[on.Status]++
		}
		if counts["pinned"] == 0 || counts["pinned"]+counts["remote"] < len(pin.PeerMap) {
			return fmt.Errorf("%s is not held: %+v", pin.Cid, pin.PeerMap)
		}
	}
	return err
}
