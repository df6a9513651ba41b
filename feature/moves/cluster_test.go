package moves

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// The pins before an error in the trailer are kept, and a repetition brings the rest.
func adoptCluster(t *testing.T, r *rig) {
	first, second := r.addText(t, "first of a cluster"), r.addText(t, "second of a cluster")
	shard := testkit.BlockCID("shard")
	copies := func(n int) string {
		return fmt.Sprintf(`"replication_factor_min":%d,"replication_factor_max":%[1]d`, n)
	}
	var brokeOff atomic.Bool
	url := serveHTTP(t, func(w http.ResponseWriter, req *http.Request) {
		if _, password, _ := req.BasicAuth(); password != "right" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		if req.URL.Path == "/peers" {
			fmt.Fprintln(w, `{"id":"old","peername":"unreachable","ipfs":{"addresses":[]}}`)
			return
		}
		w.Header().Set("Trailer", "X-Stream-Error")
		fmt.Fprintf(w, `{"cid":%q,"name":"first",%s}`+"\n", first, copies(-1))
		if !brokeOff.Swap(true) {
			w.Header().Set("X-Stream-Error", "state unreadable")
			return
		}
		fmt.Fprintf(w, `{"cid":%q,"type":"shard-pin"}`+"\n", shard)
		fmt.Fprintf(w, `{"cid":%q,%s}`+"\n", second, copies(1))
		fmt.Fprintln(w, `{"cid":"no CID"}`)
	})
	as := func(user string) api.MoveRequest {
		return api.MoveRequest{From: strings.Replace(url, "//", "//"+user, 1)}
	}
	contains(t, r.finish(t, as("")).Notes, "UNDERLAY_SOURCE_TOKEN")
	contains(t, r.finish(t, as("ann:wrong@")).Notes, "refused the user and password")

	broken := r.finish(t, as("ann:right@"))
	contains(t, broken.Error, "state unreadable")
	if broken.State != api.MoveFailed || !r.isPinned(t, first) {
		t.Errorf("the move is %s, want it to fail and keep the first pin", broken.State)
	}
	const ownCopies = "their own number of copies"
	if strings.Contains(fmt.Sprint(broken.Notes), ownCopies) {
		t.Errorf("a pin with the default number of copies causes the notes %q", broken.Notes)
	}
	done := r.expect(t, as("ann:right@"), counts{pins: 2, known: 1, refused: 1})
	contains(t, done.Notes, "the node of unreachable: it has no TCP address")
	contains(t, done.Notes, ownCopies)
	contains(t, done.Notes, "psa.all_pins")
	if r.isPinned(t, shard) {
		t.Error("a shard has a pin of its own")
	}
	for c, want := range map[string]int{first: 0, second: 1} { // the first has the default
		low, _, err := r.peer.Pinset().RequestedCopies(operator(t), clusterapi.NewCid(cid.MustParse(c)))
		if err != nil || low != want {
			t.Errorf("%s asks for %d copies, %v; want %d", c, low, err, want)
		}
	}
}
