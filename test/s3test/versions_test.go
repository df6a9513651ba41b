package s3test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// replace makes next follow a pinned folder, through a peer. old is empty for the first version.
type replace func(t *testing.T, via *itest.Peer, old, next string)

func publishAs(label string, keep int) replace {
	return func(t *testing.T, via *itest.Peer, old, next string) {
		to := must(client.New(client.Options{URL: via.API}))(t)
		defer to.Close()
		must(to.ChangeName(t.Context(), label, api.NameRequest{Cid: next, Keep: &keep}))(t)
		if old == "" {
			must(via.RPC("pin/rm", next))(t)
		}
	}
}

func updatePin(t *testing.T, via *itest.Peer, old, next string) {
	if old != "" {
		must(via.RPC("pin/update", old, next))(t)
	}
}

// versionsElsewhere changes a folder through the peer that does not hold it. That peer must not
// fetch the unchanged file, and the holders must keep it.
func versionsElsewhere(t *testing.T, c *cluster, _ user) {
	for name, replace := range map[string]replace{
		"a name": publishAs("elsewhere", 10), "a name with one version": publishAs("only-one", 1),
		"pin update": updatePin,
	} {
		t.Run(name, func(t *testing.T) {
			content := testkit.RandomBytes(100)
			unchanged := merkledag.NewRawNode(content).Cid().String()
			old := must(c.Peers[0].AddTree(map[string][]byte{"unchanged": content}))(t)
			replace(t, c.Peers[0], "", old)
			holders := c.holdersOf(t, old)
			outsider := c.Peers[slices.IndexFunc(c.Peers,
				func(p *itest.Peer) bool { return !strings.Contains(holders, p.ID) })]
			c.awaitStored(t, unchanged, 2)

			var next struct{ Hash string }
			added := must(outsider.PutBlock(testkit.RandomBytes(100)))(t)
			patched := must(outsider.RPC("object/patch/add-link", old, "added", added))(t)
			testkit.Must(t, json.Unmarshal([]byte(patched), &next))
			replace(t, outsider, old, next.Hash)
			if strings.Contains(must(outsider.NodeRPC("refs/local"))(t), unchanged) {
				t.Error("the peer without a copy has fetched the unchanged file")
			}
			same(t, "the holders", c.holdersOf(t, next.Hash), holders)
			c.awaitStored(t, added, 2)
			c.awaitStored(t, unchanged, 2)
		})
	}
}

// holdersOf returns the sorted IDs of the holders of a pin.
func (c *cluster) holdersOf(t *testing.T, cid string) string {
	ids := clusterapi.PeersToStrings(must(c.Peers[0].Allocation(cid))(t).Allocations)
	slices.Sort(ids)
	return strings.Join(ids, " ")
}

// awaitStored waits until a collection leaves a block on so many peers.
func (c *cluster) awaitStored(t *testing.T, cid string, want int) {
	itest.Eventually(t, time.Minute, func() error {
		if got := c.stored(t, cid); got != want {
			return fmt.Errorf("%d peers have %s, want %d", got, cid, want)
		}
		return nil
	})
}
