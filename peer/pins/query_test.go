package pins_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/test/testkit/lone"
)

// listed is a real pinset as a source.
type listed struct{ consensus.PinReader }

func (l listed) ScanPins(ctx context.Context, q pinset.Query,
	f func(clusterapi.Pin) error) (string, error) {
	return l.Scan(ctx, q, f)
}

// The pages of a query have each match once, whatever ends a page.
func TestQueryPages(t *testing.T) {
	state := lone.Open(t, t.TempDir())
	var ops []pinset.Op
	for i := range 1200 {
		c := clusterapi.NewCid(merkledag.NewRawNode(fmt.Append(nil, i)).Cid())
		ops = append(ops, pinset.PinOp(clusterapi.PinWithOpts(c, clusterapi.PinOptions{Name: fmt.Sprintf("%04d", i),
			Metadata: map[string]string{"half": fmt.Sprint(i % 2), "third": fmt.Sprint(i % 3)}})))
	}
	if _, err := state.Commit(authz.AsOperator(t.Context()), consensus.CommitOptions{},
		ops...); err != nil {
		t.Fatal(err)
	}
	rare := func(p clusterapi.Pin) bool { return p.Name == "0001" || p.Name == "1199" }
	soon := func(scanned int) bool { return scanned > 100 }
	for name, c := range map[string]struct {
		q           pins.Query
		pins, pages int
	}{
		"all":         {pins.Query{}, 1200, 1},
		"full pages":  {pins.Query{Limit: 400, ByDate: true, Backward: true}, 1200, 3},
		"prefix":      {pins.Query{NamePrefix: "01", Limit: 30}, 100, 4},
		"two keys":    {pins.Query{Meta: map[string]string{"half": "0", "third": "0"}}, 200, 1},
		"key, prefix": {pins.Query{Meta: map[string]string{"half": ""}, NamePrefix: "11"}, 100, 1},
		"rare":        {pins.Query{ByName: true, Keep: rare, Limit: 2}, 2, 1},
		"stops early": {pins.Query{ByName: true, Keep: rare, Limit: 50, Stop: soon}, 2, 5},
	} {
		var names []string
		pages := 0
		for more := true; more; pages++ {
			found, span, err := pins.CollectMatches(t.Context(), listed{state.Local()}, c.q)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			for _, p := range found {
				names = append(names, p.Name)
			}
			c.q.After, more = span.Next, span.Next != ""
		}
		distinct := slices.Compact(slices.Sorted(slices.Values(names)))
		if len(names) != c.pins || len(distinct) != c.pins || pages != c.pages {
			t.Errorf("%s: %d pins, %d distinct, on %d pages", name, len(names), len(distinct), pages)
		}
	}
}
