package moves

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/pinning/pinner/dspinner"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core/node"
	"github.com/ipfs/kubo/repo/fsrepo"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/ipfs"
	store "github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/carfile"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// countingStore counts the lookups of blocks.
type countingStore struct {
	blockstore.GCBlockstore
	asked *atomic.Int64
}

func (s countingStore) Has(ctx context.Context, c cid.Cid) (bool, error) {
	s.asked.Add(1)
	return s.GCBlockstore.Has(ctx, c)
}

func (s countingStore) GetSize(ctx context.Context, c cid.Cid) (int, error) {
	s.asked.Add(1)
	return s.GCBlockstore.GetSize(ctx, c)
}

func (s countingStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	s.asked.Add(1)
	return s.GCBlockstore.Get(ctx, c)
}

// carOf returns a CAR file with one root, or with none if that is undefined.
func carOf(root cid.Cid, all ...blocks.Block) []byte {
	if !root.Defined() {
		return testkit.CAR(nil, all)
	}
	return testkit.CAR([]cid.Cid{root}, all)
}

// above returns a node that links to the CIDs.
func above(t *testing.T, cids ...cid.Cid) *merkledag.ProtoNode {
	parent := merkledag.NodeWithData(nil)
	for i, c := range cids {
		testkit.Must(t, parent.AddRawLink(fmt.Sprintf("%04d", i), &ipld.Link{Cid: c}))
	}
	return parent
}

// splitter returns shard i of n, which has the blocks of one subtree.
type splitter func(i, n int, root blocks.Block, part []blocks.Block) []byte

// splitters are the ways in which real programs name the root.
func splitters() map[string]splitter {
	return map[string]splitter{
		"in every shard, as carbites treewalk": func(_, _ int, root blocks.Block,
			part []blocks.Block) []byte {
			return carOf(root.Cid(), append(part, root)...)
		},
		"in the first, as carbites simple": func(i, _ int, root blocks.Block,
			part []blocks.Block) []byte {
			if i == 0 {
				return carOf(root.Cid(), append(part, root)...)
			}
			return carOf(cid.MustParse(carfile.Placeholder), part...)
		},
		"in the last, as Storacha": func(i, n int, root blocks.Block, part []blocks.Block) []byte {
			if i == n-1 {
				return carOf(root.Cid(), append(part, root)...)
			}
			return carOf(cid.Undef, part...)
		},
	}
}

func TestShardsTakeLinearWork(t *testing.T) {
	t.Parallel()
	const files, perFile = 60, 4 // blocks, with the root
	r := newIdleRig(t)
	var asked atomic.Int64
	r.o.Node = ipfs.CopyNode(r.o.Node)
	r.o.Node.Blockstore = countingStore{r.o.Node.Blockstore, &asked}
	r.serve(t)
	for name, split := range splitters() {
		for _, step := range []int{1, files - 1, 7} { // forwards, backwards, and mixed
			var parts [][]blocks.Block
			var tops []cid.Cid
			for i := range files {
				top, left, right := testkit.Tree(t, fmt.Sprint(name, step, i))
				parts = append(parts, []blocks.Block{top, left, right})
				tops = append(tops, top.Cid())
			}
			root, shards := above(t, tops...), make(map[string][]byte)
			for i, part := range parts {
				shards[fmt.Sprintf("%04d.car", i*step%files)] = split(i, files, root, part)
			}
			dir := testkit.TempTree(t, shards)
			for _, dry := range []bool{true, false} {
				asked.Store(0)
				r.expect(t, api.MoveRequest{From: dir, DryRun: dry}, counts{pins: 1})
				if n := asked.Load(); n > 4*files*perFile {
					t.Errorf("root %s, step %d, dry %t: %d questions about %d blocks", name, step, dry, n,
						files*perFile)
				}
			}
		}
	}
}

// carFault is a folder of CAR files, and the result of its adoption.
type carFault struct {
	name  string
	files map[string][]byte
	want  counts
	says  string // in the problems
}

// one returns a folder with one file.
func one(file ...[]byte) map[string][]byte {
	return map[string][]byte{"a.car": slices.Concat(file...)}
}

func damagedFiles(t *testing.T) []carFault {
	refused, zeros := counts{refused: 1}, make([]byte, 5000)
	whole := func(name string) []byte {
		root, left, right := testkit.Tree(t, name)
		return carOf(root.Cid(), root, left, right)
	}
	cut := whole("cut")
	root, left, _ := testkit.Tree(t, "short")
	weak := testkit.RawBlock(multihash.MD5, []byte("weak"))
	garbage := testkit.RawBlock(multihash.SHA2_256, []byte("no protobuf"))
	garbage, err := blocks.NewBlockWithCid(garbage.RawData(), cid.NewCidV0(garbage.Cid().Hash()))
	testkit.Must(t, err)
	spare := testkit.RawBlock(multihash.SHA2_256, []byte("beside garbage"))
	huge := testkit.RawBlock(multihash.SHA2_256, make([]byte, store.MaxSize+1))
	return []carFault{
		{"trailing zeros", one(whole("padded"), zeros), counts{pins: 1}, ""},
		{"data after zeros", one(whole("hole"), zeros, []byte{1}), refused, "zeros in place of"},
		{"truncated in a block", one(cut[:len(cut)-1]), refused, "truncated in block 3"},
		{"truncated and padded", one(cut[:len(cut)-3], zeros), refused, "mismatch"},
		{"truncated after a block", one(carOf(root.Cid(), root, left)),
			counts{pins: 1, incomplete: 1}, root.Cid().String()},
		{"wrong hash", one(bytes.Replace(whole("true"), []byte("true left"), []byte("fake left"), 1)),
			refused, "mismatch"},
		{"no header", one(zeros), refused, "not a CAR file"},
		{"weak hash", one(carOf(weak.Cid(), weak)), refused, "insecure"},
		{"link with a weak hash", one(carOf(above(t, weak.Cid()).Cid(), above(t, weak.Cid()))),
			refused, "insecure"},
		{"undecodable root", one(carOf(garbage.Cid(), garbage)), refused, "cannot be decoded"},
		{"undecodable filler", one(carOf(spare.Cid(), spare, garbage)), counts{pins: 1}, ""},
		{"too large", one(carOf(huge.Cid(), huge)), refused, "too large"},
	}
}

func rootlessFiles(t *testing.T) []carFault {
	alone, aloneLeft, aloneRight := testkit.Tree(t, "alone")
	other, otherLeft, otherRight := testkit.Tree(t, "other")
	part, partLeft, partRight := testkit.Tree(t, "part")
	placeholder, refused := cid.MustParse(carfile.Placeholder), counts{refused: 1}
	return []carFault{
		{"no root", one(carOf(cid.Undef, aloneLeft, alone, aloneRight)), refused,
			"3 blocks in it (the top one is " + alone.Cid().String()},
		{"placeholder root", one(carOf(placeholder, alone, aloneLeft)), refused, "has no root"},
		{"no root and no blocks", one(carOf(cid.Undef)), refused, "no blocks"},
		{"the root of another DAG", map[string][]byte{
			"a.car": carOf(other.Cid(), other, otherLeft, otherRight),
			"b.car": carOf(cid.Undef, aloneLeft),
		}, counts{pins: 1, refused: 1}, "b.car"},
		{"a root that reaches a part", map[string][]byte{
			"a.car": carOf(cid.Undef, partLeft, partRight, aloneLeft),
			"b.car": carOf(part.Cid(), part),
		}, counts{pins: 1, refused: 1}, "1 block in it"},
	}
}

// Each fault gives the same result in a dry run and in the real one.
func TestDryRunFindsEveryFault(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for _, c := range slices.Concat(damagedFiles(t), rootlessFiles(t)) {
		t.Run(c.name, func(t *testing.T) {
			q := api.MoveRequest{From: testkit.TempTree(t, c.files)}
			if c.want.incomplete > 0 {
				q.Patience = "1s"
			}
			for _, q.DryRun = range []bool{true, false} {
				contains(t, r.expect(t, q, c.want).Problems, c.says)
			}
		})
	}
}

func TestFilesWithoutARootAreKept(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	keeps := func(q api.MoveRequest, want counts, leaf blocks.Block) {
		t.Helper()
		for _, q.DryRun = range []bool{true, false} {
			r.expect(t, q, want)
		}
		_, err := r.peer.API().RepoGCLocal(operator(t))
		testkit.Must(t, err)
		if !r.hasBlock(t, leaf.Cid().String()) {
			t.Errorf("a garbage collection has removed a block of %+v", q)
		}
	}

	// The refusal advises this list.
	root, left, right := testkit.Tree(t, "piped")
	path := tempFile(t, "piped.car", carOf(cid.Undef, left, right, root))
	keeps(api.MoveRequest{List: fmt.Sprintf(`{"cid":%q,"car":%q}`, root.Cid(), path)},
		counts{pins: 1}, left)

	// A shard that was forgotten completes the pin of an earlier move.
	root, left, right = testkit.Tree(t, "forgotten")
	r.expect(t, api.MoveRequest{From: tempFile(t, "last.car", carOf(root.Cid(), root, left)),
		Patience: "1s"}, counts{pins: 1, incomplete: 1})
	keeps(api.MoveRequest{From: tempFile(t, "first.car", carOf(cid.Undef, right))},
		counts{pins: 1, known: 1}, right)
}

// A block that is too large is refused from every source.
func TestSourcesWithTooLargeABlock(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	huge := testkit.RawBlock(multihash.SHA2_256, make([]byte, store.MaxSize+1))
	car := carOf(huge.Cid(), huge)
	web := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(car) })
	for _, q := range []api.MoveRequest{
		{List: web + "/huge.car"},
		{List: web + "/huge.car", DryRun: true},
		{List: huge.Cid().String(), Gateways: []string{web}},
	} {
		contains(t, r.expect(t, q, counts{refused: 1}).Problems, huge.Cid().String(), "too large")
	}
	q := api.MoveRequest{From: repoWithBlock(t, huge)}
	for _, q.DryRun = range []bool{true, false} {
		done := r.expect(t, q, counts{pins: 1, keys: 1, settings: 1, refused: 2})
		contains(t, done.Problems, "/huge", "too large")
	}
	if r.isPinned(t, huge.Cid().String()) {
		t.Error("the block is pinned")
	}
}

// repoWithBlock returns a kuboRepo with a second pin, whose block is also its only file.
func repoWithBlock(t *testing.T, b blocks.Block) string {
	ctx := t.Context()
	dir, _ := kuboRepo(t, "beside a huge block")
	repo, err := fsrepo.Open(dir)
	testkit.Must(t, err)
	dag := dags.LocalDAG(blockstore.NewBlockstore(repo.Datastore()))
	file, top := &merkledag.RawNode{Block: b}, unixfs.EmptyDirNode()
	testkit.Must(t, top.AddNodeLink("huge", file))
	testkit.Must(t, dag.AddMany(ctx, []ipld.Node{file, top}))
	testkit.Must(t, repo.Datastore().Put(ctx, node.FilesRootDatastoreKey, top.Cid().Bytes()))
	pinner, err := dspinner.New(ctx, repo.Datastore(), dag)
	testkit.Must(t, err)
	testkit.Must(t, errors.Join(pinner.Pin(ctx, file, true, "huge"), pinner.Close(), repo.Close()))
	return dir
}

// A real run ends when the account or the peer is full.
func TestDryRunPredictsNoSpace(t *testing.T) {
	t.Parallel()
	const freeSpace = 4 << 20
	r := newIdleRigOn(t, peertest.Start(t, func(o *peer.Options) {
		withSecret(o)
		o.Space.Max = freeSpace
	}))
	r.serve(t)
	var q api.MoveRequest
	for says, account := range map[string]authz.Owner{
		"max_pins":  {Name: "user ann", MaxPins: 1},
		"max_bytes": {Name: "user bob", MaxBytes: 10},
	} {
		q.From = tempFile(t, "two.car", testkit.TextCAR(says, says+" again"))
		for _, q.DryRun = range []bool{true, false} {
			started, err := r.Start(authz.WithOwner(t.Context(), account), q, true)
			testkit.Must(t, err)
			done := r.await(t, started.ID, api.MoveStatus.Ended)
			contains(t, fmt.Sprint(done.Error, done.Problems), says)
		}
	}
	q.From = tempFile(t, "large.car", testkit.TextCAR(string(make([]byte, freeSpace+1))))
	for _, q.DryRun = range []bool{true, false} {
		done := r.finish(t, q)
		contains(t, fmt.Sprint(done.Error, done.Problems), "storage.max")
	}
}
