package itest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// A CAR file without a root completes an earlier pin, also through a peer that is not its holder.
func testShardThroughAnotherPeer(t *testing.T, c *Cluster) {
	holder, other := c.Peers[0], c.Peers[1]
	for name, send := range map[string]func(file []byte) error{
		"REST": func(file []byte) error {
			return other.restAdd("format=car&stream-channels=false", file)
		},
		"adopt": func(file []byte) error { return other.adoptShard(t, file) },
	} {
		root, left, right := testkit.Tree(t, "a shard through "+name)
		top := root.Cid().String()
		c.must(nil, holder.restAdd("format=car&stream-channels=false&replication-min=1&"+
			"replication-max=1&user-allocations="+holder.ID,
			testkit.CAR([]cid.Cid{root.Cid()}, []blocks.Block{root, left})))
		stray := testkit.RawBlock(multihash.SHA2_256, []byte(top))
		expectRefusal(t, name, send(testkit.CAR(nil, []blocks.Block{stray})), "has no root")
		if err := send(testkit.CAR(nil, []blocks.Block{right})); err != nil {
			t.Errorf("%s: %v", name, err)
		} else {
			c.must(nil, other.collect())
			Eventually(t, time.Minute, func() error { return holder.hasDAG(top) })
		}
		c.must(other.Do(http.MethodDelete, "/pins/"+top))
	}
}

// adoptShard adopts a file that must complete one pin, first in a dry run.
func (p *Peer) adoptShard(t *testing.T, file []byte) error {
	dir := testkit.TempTree(t, map[string][]byte{"rest.car": file})
	for _, dry := range []bool{true, false} {
		body, err := json.Marshal(api.MoveRequest{From: filepath.Join(dir, "rest.car"), DryRun: dry})
		if err != nil {
			return err
		}
		var s api.MoveStatus
		p.postFor(t, "/moves", string(body), &s)
		Eventually(t, time.Minute, func() error {
			if err := p.get("/moves/"+s.ID, &s); err != nil || s.Ended() {
				return err
			}
			return errors.New("the adoption is " + s.State)
		})
		if s.State != api.MoveDone || s.Known != 1 || len(s.Problems) > 0 {
			return fmt.Errorf("the adoption has ended with %+v", s)
		}
	}
	return nil
}
