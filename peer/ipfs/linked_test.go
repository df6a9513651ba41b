package ipfs

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/test/testkit"
)

type blindInspector struct{}

func (blindInspector) BeforeBlock(cid.Cid) error          { return nil }
func (blindInspector) AfterBlock(int, []*ipld.Link) error { return nil }

// linkedFetch is a fetch of the last of 20 entries. The one at index 16 is pinned.
type linkedFetch struct {
	ctx          context.Context
	pins         *LocalPins
	linked, head clusterapi.Pin
	options      FetchOptions
}

func newLinkedFetch(t *testing.T) *linkedFetch {
	node, log := newNode(t), testkit.Log(t, "log", 20)
	testkit.Must(t, node.DAG.AddMany(t.Context(), log))
	f := &linkedFetch{ctx: within(t, time.Minute), pins: trustedPins(t, node),
		linked:  pinOf(log[16], clusterapi.PinModeRecursive),
		head:    pinOf(log[19], clusterapi.PinModeRecursive),
		options: FetchOptions{Linked: new(LinkedBases), Progress: new(merkledag.ProgressTracker)}}
	pinVersion(t, f.pins, f.linked, clusterapi.CidUndef)
	return f
}

func TestOnlyACompleteLinkedPinIsSkipped(t *testing.T) {
	for name, row := range map[string]struct {
		spoil func(f *linkedFetch) error
		local bool // the change concerns the local pins, so it also counts after the fetch
	}{
		"unpinned": {func(f *linkedFetch) error { return f.pins.Unpin(f.ctx, f.linked.Cid.Cid) }, true},
		"pinned directly": {func(f *linkedFetch) error {
			f.linked.MaxDepth = 0
			return f.pins.PinLocally(f.ctx, f.linked)
		}, true},
		"damaged": {func(f *linkedFetch) error {
			f.pins.proofs.setPartial(f.linked.Cid.Cid)
			return nil
		}, true},
		"the new pin is damaged": {func(f *linkedFetch) error {
			f.pins.proofs.setPartial(f.head.Cid.Cid)
			return nil
		}, true},
		"some block is lost": {func(f *linkedFetch) error {
			return f.pins.store.MarkMissing(cid.Raw, merkledag.NewRawNode([]byte("lost")).Cid().Hash())
		}, true},
		"refused by the caller": {func(f *linkedFetch) error {
			f.options.Linked.Accept = func(context.Context, clusterapi.Cid) (bool, error) {
				return false, nil
			}
			return nil
		}, false},
		"inspected": {func(f *linkedFetch) error {
			f.options.Inspector = blindInspector{}
			return nil
		}, false},
		"counted by a command": {func(f *linkedFetch) error {
			f.ctx = new(merkledag.ProgressTracker).DeriveContext(f.ctx)
			return nil
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newLinkedFetch(t)
			testkit.Must(t, f.pins.FetchOnto(f.ctx, f.head, f.options))
			bases := f.options.Linked.Found()
			if visited := f.options.Progress.Value(); visited != 3 || len(bases) != 1 {
				t.Fatalf("visited %d blocks and skipped %v, want 3 and the linked pin", visited, bases)
			}
			f.options = FetchOptions{Linked: new(LinkedBases), Progress: new(merkledag.ProgressTracker)}
			testkit.Must(t, row.spoil(f))
			if err := f.pins.PinOnto(f.ctx, f.head, bases...); errors.Is(err, ErrBaseGone) != row.local {
				t.Errorf("pin onto the linked pin: %v", err)
			}
			testkit.Must(t, f.pins.FetchOnto(f.ctx, f.head, f.options))
			if visited := f.options.Progress.Value(); visited != 20 {
				t.Errorf("visited %d of 20 blocks", visited)
			}
		})
	}
}

// Each row builds a log whose entries are all pinned, and estimates each from the earlier ones.
func TestEstimatesOfALogStayClose(t *testing.T) {
	const length = 200
	picture := merkledag.NewRawNode(make([]byte, 3000))
	for name, row := range map[string]struct {
		links    func(log []cid.Cid) []cid.Cid
		maxError uint64 // a factor
		maxWalks int    // 0: any number
	}{
		"a chain": {func(log []cid.Cid) []cid.Cid { return log[len(log)-1:] }, 1, 1},
		"links to several earlier entries": {func(log []cid.Cid) (links []cid.Cid) {
			for back := 1; back <= len(log); back *= 2 {
				links = append(links, log[len(log)-back])
			}
			return links
		}, 1, 1},
		"each entry has the same picture": {func(log []cid.Cid) []cid.Cid {
			return []cid.Cid{log[len(log)-1], picture.Cid()}
		}, 1, 2},
		"every other entry has it": {func(log []cid.Cid) []cid.Cid {
			return []cid.Cid{log[len(log)-1], picture.Cid()}[:1+len(log)%2]
		}, 3, length / 2},
		"two branches merge all the time": {func(log []cid.Cid) []cid.Cid {
			if n := len(log); n%3 == 0 {
				return log[n-2:]
			}
			return []cid.Cid{log[len(log)/3*3]}
		}, 3, 0},
	} {
		t.Run(name, func(t *testing.T) {
			node, ctx := newNode(t), t.Context()
			pins, sizes := trustedPins(t, node), make(map[cid.Cid]uint64)
			testkit.Must(t, node.DAG.Add(ctx, picture))
			local := &countingDAG{DAGService: pins.local}
			pins.local = local
			recorded := func(_ context.Context, c cid.Cid) (uint64, error) { return sizes[c], nil }
			var log []cid.Cid
			walks := 0
			for i := range length {
				entry := testkit.LogEntry(t, "first")
				if i > 0 {
					entry = testkit.LogEntry(t, fmt.Sprint(i), row.links(log)...)
				}
				pin := pinOf(entry, clusterapi.PinModeRecursive)
				testkit.Must(t, errors.Join(node.DAG.Add(ctx, entry),
					pins.pinner.table.put(ctx, entry.Cid(), wantedMode(pin))))
				local.reads = 0
				estimate, err := pins.EstimateSizeWith(ctx, pin, recorded)
				if local.reads > 10 {
					walks++
				}
				exact, _, failure := pins.Size(ctx, pin, 0)
				testkit.Must(t, errors.Join(err, failure))
				if estimate < exact || estimate > row.maxError*exact {
					t.Fatalf("entry %d: estimated %d bytes of %d", i, estimate, exact)
				}
				log, sizes[entry.Cid()] = append(log, entry.Cid()), estimate
			}
			if row.maxWalks > 0 && walks >= row.maxWalks {
				t.Errorf("%d of %d estimates have read the whole log", walks, length)
			}
		})
	}
}

// The earlier entries are absent, so an estimate that reads them fails.
func TestEstimateTrustsNoLargeLinkButARecordedSize(t *testing.T) {
	const claimed, recorded = 2 * maxTrustedLinkSize, 3 * maxTrustedLinkSize
	node, ctx := newNode(t), t.Context()
	pins, log := trustedPins(t, node), []ipld.Node{merkledag.NodeWithData([]byte("absent"))}
	for len(log) < 3 {
		entry := merkledag.NodeWithData([]byte("entry"))
		testkit.Must(t, errors.Join(entry.AddRawLink("previous",
			&ipld.Link{Cid: log[len(log)-1].Cid(), Size: claimed}), node.DAG.Add(ctx, entry)))
		log = append(log, entry)
	}
	previous := pinOf(log[1], clusterapi.PinModeRecursive)
	testkit.Must(t, pins.pinner.table.put(ctx, previous.Cid.Cid, wantedMode(previous)))
	got, err := pins.EstimateSizeWith(ctx, pinOf(log[2], clusterapi.PinModeRecursive),
		func(context.Context, cid.Cid) (uint64, error) { return recorded, nil })
	if want := uint64(recorded + len(log[2].RawData())); got != want || err != nil {
		t.Errorf("estimated %d bytes, want %d: %v", got, want, err)
	}
}

// countingDAG counts the reads of one goroutine.
type countingDAG struct {
	ipld.DAGService
	reads int
}

func (d *countingDAG) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	d.reads++
	return d.DAGService.Get(ctx, c)
}
