package packs

import (
	"bytes"
	"context"
	"log/slog"
	"math"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/ipfs/cold"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// A pack of the tests is full after four blocks.
const testPack, testBlock = 4000, 1000

// coldDisk is a store with a place. The test calls the steps of its loops.
type coldDisk struct {
	*Store
	t      testing.TB
	dir    string
	place  cold.Options
	bucket *storetest.Store // nil for a directory
	free   atomic.Int64     // on the disk; 1 makes every uploaded file go
	onStep func()
}

func bucketPlace(bucket *storetest.Store) cold.Options {
	return cold.Options{Place: "s3://" + storetest.Bucket + "/cold", Client: bucket.Client(),
		S3: api.S3Access{Endpoint: "http://store.invalid", Key: storetest.Key, Secret: storetest.Secret}}
}

// withBucket returns an open store whose place is a new bucket.
func withBucket(t testing.TB) *coldDisk {
	bucket := storetest.New(storetest.AWS())
	d := &coldDisk{t: t, dir: t.TempDir(), place: bucketPlace(bucket), bucket: bucket}
	d.free.Store(1)
	return d.start()
}

func withDirectory(t testing.TB) *coldDisk {
	d := &coldDisk{t: t, dir: t.TempDir(), place: cold.Options{Place: t.TempDir()}}
	d.free.Store(1)
	return d.start()
}

func (d *coldDisk) options() Options {
	return Options{Dir: d.dir, Logger: slog.New(slog.NewTextHandler(d.t.Output(), nil)),
		Cold: &ColdOptions{Place: cold.New(d.place), PackSize: testPack,
			DiskFree: func() (int64, error) { return d.free.Load(), nil }},
		step: func() {
			if d.onStep != nil {
				d.onStep()
			}
		}}
}

func (d *coldDisk) start() *coldDisk {
	d.t.Helper()
	s, err := Open(d.options())
	testkit.Must(d.t, err)
	d.t.Cleanup(func() { _ = s.Close() })
	d.Store = s
	return d
}

func (d *coldDisk) restart() {
	d.t.Helper()
	closeStore(d.t, d.Store)
	d.start()
}

// copyOf returns a copy of the disk as it is now, which is not open.
func (d *coldDisk) copyOf() *coldDisk {
	d.t.Helper()
	c := &coldDisk{t: d.t, dir: d.t.TempDir(), place: d.place, bucket: d.bucket}
	c.free.Store(d.free.Load())
	testkit.Must(d.t, copyFiles(c.dir, d.dir))
	return c
}

func testHooks() ColdHooks {
	return ColdHooks{MayUpload: func(context.Context) error { return nil },
		Owner: func(context.Context) (string, string) { return "cluster", "peer" }}
}

// tryRound runs a round, or the work of a start.
func (d *coldDisk) tryRound(counts bool) error {
	if err := d.cold.renew(d.t.Context(), testHooks(), counts); err != nil {
		return err
	}
	return d.cold.tend(d.t.Context(), testHooks(), counts, farFuture())
}

func (d *coldDisk) rounds(n int) {
	d.t.Helper()
	for range n {
		testkit.Must(d.t, d.tryRound(true))
	}
}

func (d *coldDisk) uploadNext(ctx context.Context) (bool, error) { return d.cold.uploadNext(ctx) }

func (d *coldDisk) coolNext(ctx context.Context) (bool, error) { return d.cold.coolNext(ctx) }

// matching returns the packs with an object whose records match.
func (c *Tier) matching(matches func(*pack) bool) []tierEntry {
	return c.packs.matching(func(e tierEntry) bool { return matches(&pack{packRecord: e.packRecord}) })
}

// repeat calls the step of a loop until it finds no work, or fails. Like drain, it rests while the
// place is in doubt.
func (d *coldDisk) repeat(next func(context.Context) (bool, error)) error {
	for {
		more, err := next(d.t.Context())
		if err != nil || !more || d.cold.currentHealth().doubt != nil {
			return err
		}
	}
}

// chill uploads all full packs, and deletes their files.
func (d *coldDisk) chill() {
	d.t.Helper()
	if !d.cold.currentHealth().renewed {
		testkit.Must(d.t, d.tryRound(false))
	}
	testkit.Must(d.t, d.repeat(d.uploadNext))
	testkit.Must(d.t, d.repeat(d.coolNext))
}

// putCold stores some packs of new blocks, and makes them cold.
func (d *coldDisk) putCold(seed byte, packs int) []Block {
	d.t.Helper()
	all := blocks(d.t, seed, slices.Repeat([]int{testBlock}, packs*testPack/testBlock)...)
	put(d.t, d.Store, Kept, all...)
	endPack(d.t, d.Store)
	d.chill()
	return all
}

// forgetSeen makes it seem that the place was last asked long ago.
func (d *coldDisk) forgetSeen() {
	for _, e := range d.cold.packs.matching(func(tierEntry) bool { return true }) {
		e.object.seen.Store(nil)
	}
}

func (d *coldDisk) status() ColdStatus { return d.Tier().Status() }

func (d *coldDisk) probes(n int) {
	for range n {
		_ = d.cold.probe(d.t.Context()) // the tests look at its effects
	}
}

// objects returns the keys of the store's packs, or of its lists or tokens.
func (d *coldDisk) objects(kind string) []string {
	return d.bucket.List("cold/" + d.cold.store.ID() + "/" + kind + "/")
}

// requestsOf returns the requests that f causes, by their kinds.
func (d *coldDisk) requestsOf(f func()) (gets, puts, heads int64) {
	place := d.cold.opts.Place
	was := place.Counts()
	f()
	now := place.Counts()
	return now.Get.Requests - was.Get.Requests, now.Put.Requests - was.Put.Requests,
		now.Head.Requests - was.Head.Requests
}

// refuse makes the bucket deny the matching requests.
func (d *coldDisk) refuse(matches func(*http.Request) bool) {
	d.bucket.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if matches(r) {
			storetest.Refusal{Status: http.StatusForbidden, Code: "AccessDenied"}.Write(w)
		}
		return matches(r)
	})
}

func (d *coldDisk) goDown() { d.refuse(func(*http.Request) bool { return true }) }

// sweepAllBut removes all blocks but some.
func (d *coldDisk) sweepAllBut(needed ...Block) {
	d.t.Helper()
	garbage := Garbage{Before: math.MaxUint32, Spared: spares(needed)}
	testkit.Must(d.t, d.Sweep(d.t.Context(), garbage, nil))
}

func spares(needed []Block) func(multihash.Multihash) bool {
	return func(hash multihash.Multihash) bool {
		return slices.ContainsFunc(needed, func(b Block) bool { return bytes.Equal(b.Hash, hash) })
	}
}

func farFuture() time.Time { return time.Now().Add(time.Hour) }

// blockOf returns a block with the given content.
func blockOf(t testing.TB, codec uint64, data []byte) Block {
	hash, err := multihash.Sum(data, multihash.SHA2_256, -1)
	testkit.Must(t, err)
	return Block{Hash: hash, Codec: codec, Data: data}
}

// folderOf returns a block of dag-pb that links to another, stored as raw.
func folderOf(t testing.TB, child Block) Block {
	node := merkledag.NodeWithData([]byte{8, 1})
	testkit.Must(t, node.AddRawLink("a", &ipld.Link{Cid: cid.NewCidV1(cid.Raw, child.Hash)}))
	return blockOf(t, cid.Raw, node.RawData())
}

// leafOf returns a block of dag-pb without links.
func leafOf(t testing.TB, content Block) Block {
	return blockOf(t, cid.DagProtobuf, merkledag.NodeWithData(content.Data).RawData())
}
