package rpc

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core/corerepo"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

// The merged count equals the length of kubo's list, whichever peers have a block and whatever its
// hash is. It lists no CIDs and looks none up.
func TestCostOfCountingBlocks(t *testing.T) {
	rigs := newRPCRigs(t, 3)
	random := rand.New(rand.NewPCG(testkit.Seed(t), 0))
	kinds := []uint64{multihash.SHA1, multihash.SHA2_256, multihash.SHA2_512, multihash.BLAKE3}
	for i := range 120 {
		data := fmt.Append(nil, "block ", i)
		hash, err := multihash.Sum(data, kinds[random.IntN(len(kinds))], -1)
		testkit.Must(t, err)
		block, err := blocks.NewBlockWithCid(data, cid.NewCidV1(cid.Raw, hash))
		testkit.Must(t, err)
		for _, r := range rigs {
			if random.IntN(2) == 0 {
				testkit.Must(t, r.node.Blockstore.Put(t.Context(), block))
			}
		}
	}
	want := uint64(strings.Count(rigs[0].post("refs/local", nil).Text, "\n"))
	for _, r := range rigs {
		r.self.Handle("/node/api/v0/refs/local", http.HandlerFunc(
			func(http.ResponseWriter, *http.Request) { t.Error("a member lists its CIDs") }))
	}
	for i, r := range rigs {
		var stat corerepo.Stat
		r.post("repo/stat", nil).Decode(t, &stat)
		if stat.NumObjects != want || want < 60 {
			t.Errorf("peer %d counts %d of %d blocks", i, stat.NumObjects, want)
		}
	}
}

func TestCountWithAnOddMember(t *testing.T) {
	listed := cid.NewCidV1(cid.Raw, branch(t, "listed").Cid().Hash())
	var hashes atomic.Pointer[string] // nil: the member is of the previous release
	r, other := newPeerBeside(t, func(w http.ResponseWriter, r *http.Request) {
		switch list := hashes.Load(); {
		case strings.HasSuffix(r.URL.Path, "/repo/stat"):
			fmt.Fprint(w, `{"RepoSize":1,"StorageMax":2}`)
		case strings.HasSuffix(r.URL.Path, "/refs/local"):
			fmt.Fprintln(w, listed)
		case list == nil:
			http.NotFound(w, r)
		default:
			fmt.Fprint(w, *list)
		}
	})
	var own, all corerepo.Stat
	r.post("repo/stat", nil, "peer", "here").Decode(t, &own)
	r.post("repo/stat", nil).Decode(t, &all)
	if all.NumObjects != own.NumObjects+1 {
		t.Errorf("with the previous release: %d blocks, of which %d are here", all.NumObjects,
			own.NumObjects)
	}
	for name, list := range map[string]string{"empty": "", "without its end": "\x02ab",
		"cut within a hash": "\x02ab\x02c", "with a huge hash": "\xff\xff\xff\xff\x7f"} {
		hashes.Store(&list)
		if reply := r.post("repo/stat", nil); reply.StatusCode != http.StatusInternalServerError ||
			!strings.Contains(reply.Text, other.ID().String()) {
			t.Errorf("a list %s: status %d, %s", name, reply.StatusCode, reply.Text)
		}
	}
}
