package rpcdiff

import (
	"encoding/base64"
	"maps"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/apidiff"
	"github.com/underlay/underlay/test/itest"
)

// target is a server of the RPC API.
type target struct {
	name  string
	front front
	repo  string   // of a plain kubo
	own   []string // pairs of a value that only this target has, and a name for it
}

// front distributes requests over the peers of a target.
type front interface {
	begin()          // starts a case
	next() string    // returns the base URL for the next request
	hides() []string // returns the fields of responses that do not reach the client
	client() *http.Client
}

// roundRobin sends the requests of a case to its bases in turn, beginning with the first.
type roundRobin struct {
	bases []string
	turn  int
	http  *http.Client
}

func newTurns(bases ...string) *roundRobin {
	return &roundRobin{bases: bases, http: newClient()}
}

func (r *roundRobin) begin()               { r.turn = 0 }
func (r *roundRobin) hides() []string      { return nil }
func (r *roundRobin) client() *http.Client { return r.http }

func (r *roundRobin) next() string {
	base := r.bases[r.turn%len(r.bases)]
	r.turn++
	return base
}

// nginxFront sends all requests to nginx, which distributes them. nginx replaces some headers, and
// drops trailers with the texts of late errors. The target threePeers shows those.
type nginxFront struct{ *roundRobin }

func (nginxFront) hides() []string {
	return []string{"header Server", "header Trailer", lateError, "header Connection", "framing"}
}

// lateError is the field with an error after the first byte.
const lateError = "trailer X-Stream-Error"

// visible removes the fields that the front of the target hides. A response whose late error is
// hidden must be aborted instead.
func (tg *target) visible(answers []apidiff.Response) []apidiff.Response {
	var seen []apidiff.Response
	for _, a := range answers {
		a = maps.Clone(a)
		for _, field := range tg.front.hides() {
			if field == lateError && a[field] != "" {
				a["aborted"] = "yes"
			}
			delete(a, field)
		}
		seen = append(seen, a)
	}
	return seen
}

// peersTarget returns the target for a cluster of our peers.
func peersTarget(t *testing.T, name string, c *itest.Cluster, f front) *target {
	t.Helper()
	tg := &target{name: name, front: f}
	for _, p := range c.Peers {
		tg.addNode(t, p.API, nodeRepo(c, p))
		tg.own = append(tg.own, p.ID, "<peer>")
	}
	return tg
}

// nodeRepo returns the directory of a peer's IPFS repository.
func nodeRepo(c *itest.Cluster, p *itest.Peer) string {
	return filepath.Join(c.Dir, p.Name, "data", "ipfs")
}

// addNode adds the values that belong to a node: its identity, its API's address, its directories.
func (tg *target) addNode(t *testing.T, api, repo string) {
	t.Helper()
	identity := readConfig(t, filepath.Join(repo, "config"))["Identity"].(map[string]any)
	raw, err := base64.StdEncoding.DecodeString(identity["PrivKey"].(string))
	if err != nil {
		t.Fatal(err)
	}
	private, err := crypto.UnmarshalPrivateKey(raw)
	if err != nil {
		t.Fatal(err)
	}
	public, err := crypto.MarshalPublicKey(private.GetPublic())
	if err != nil {
		t.Fatal(err)
	}
	id, err := peer.IDFromPrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	base36, err := peer.ToCid(id).StringOfBase('k')
	if err != nil {
		t.Fatal(err)
	}
	tg.own = append(tg.own,
		id.String(), "<id>", base36, "<id base36>",
		base64.StdEncoding.EncodeToString(public), "<public key>",
		strings.TrimPrefix(api, "http://"), "<address>",
		itest.Multiaddr(api), "<multiaddr>",
		repo, "<repo>", filepath.Dir(repo), "<above repo>",
	)
}

// newClient returns a client that follows no redirects and decompresses nothing.
func newClient() *http.Client {
	return &http.Client{
		Transport:     &http.Transport{DisableCompression: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}
