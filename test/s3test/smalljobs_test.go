package s3test

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	ipld "github.com/ipfs/go-ipld-format"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// preloadBatch is the number of objects in one commit.
const preloadBatch = 1000

// BenchmarkSmallJobs measures jobs whose cost must not grow with a bucket of BENCH_OBJECTS objects,
// and the memory of a collection, on one peer. Run it with -benchtime 1x.
func BenchmarkSmallJobs(b *testing.B) {
	objects := testkit.EnvInt(b, "BENCH_OBJECTS", 1_000_000)
	c := start(b, "", "--peers", "1")
	p := c.Peers[0]
	u := c.newUser(b).at(p.S3)
	c.newUser(b, "--for", "heir")
	big, small := u.makeBucket(b, "big"), u.makeBucket(b, "small")
	for i := range 10 {
		must(u.put(b, small, fmt.Sprint(i), testkit.RandomBytes(100)))(b)
	}
	c.Stop(p)
	b.Run("preload", func(b *testing.B) { preload(b, c, *big, objects) })
	c.RestartReady(p)
	server := &server{pids: []int{p.PID}}
	awaitIdle(b, server)
	fmt.Printf("\n%d objects\n", objects)

	contains(b, c.underlay(b, "s3", "ls"), fmt.Sprint(" ", objects, " "))
	timeJob(b, server, "s3 ls", 5, func() { c.underlay(b, "s3", "ls") })
	timeJob(b, server, "s3 give, 10 objects", 3, func() {
		c.underlay(b, "s3", "give", *small, "heir")
	})
	measureCollection(b, server, p)
	shown := func() string { return must(c.api.Name(b.Context(), *big))(b).Current().Cid }
	change := func() {
		before := shown()
		must(u.put(b, big, objectKey(objects/2), testkit.RandomBytes(100)))(b)
		for shown() == before {
			time.Sleep(250 * time.Millisecond)
		}
	}
	timeJob(b, server, "first publication of the website", 1, func() { must(u.publish(b, big))(b) })
	awaitIdle(b, server)
	// Only once, because the leader then pauses for ten times as long as the publication took.
	timeJob(b, server, "one changed object, with 2-3 s of quiet", 1, change)
	measureCollection(b, server, p)
}

func objectKey(i int) string { return fmt.Sprintf("%03d/%03d/%07d", i/100_000, i/1000%100, i) }

// preload opens the directory of the stopped peer in this process. It stores objects with content
// of their own, and a tenth as many blocks without a pin.
func preload(b *testing.B, c *cluster, bucket string, objects int) {
	name := c.Peers[0].Name
	p := peertest.Start(b, func(o *peer.Options) {
		o.Dir, o.Name = filepath.Join(c.Dir, name, "data"), name
		o.Secret = must(hex.DecodeString(string(must(os.ReadFile(filepath.Join(c.Dir, "secret")))(b))))(b)
		o.Heartbeat = 5 * time.Second
	})
	ctx := authz.AsOperator(b.Context())
	named := records.NewTable[buckets.Settings](p.Replicated(), space.Bucket+"/named/")
	settings := must(named.Get(ctx, bucket))(b).Value
	ctx = authz.WithOwner(ctx, authz.Owner{Name: settings.Account})
	var loading errgroup.Group
	loading.SetLimit(4)
	for from := 0; from < objects; from += preloadBatch {
		loading.Go(func() error {
			return preloadSome(ctx, p, settings.ID, from, min(objects, from+preloadBatch))
		})
	}
	testkit.Must(b, loading.Wait())
}

func preloadSome(ctx context.Context, p *peer.Peer, bucketID string, from, to int) error {
	table := records.NewTable[buckets.Object](p.Replicated(), space.Object+"/"+bucketID+"/o/")
	var blocks []ipld.Node
	var uses []records.Use
	var ops []pinset.Op
	for i := from; i < to; i++ {
		file := objectContent(i)
		blocks = append(blocks, file)
		if i%10 == 0 {
			blocks = append(blocks, merkledag.NewRawNode(fmt.Appendf(nil, "garbage %d", i)))
		}
		uses = append(uses, records.Use{Cid: clusterapi.NewCid(file.Cid()), Name: "s3://big/" + objectKey(i)})
		ops = append(ops, table.Put(objectKey(i), buckets.Object{Stamp: time.Now().UnixNano(),
			Type: "text/plain", Content: buckets.Content{Cid: file.Cid().String(), Size: 100,
				DAGSize: 100, ETag: fmt.Sprintf("%032x", i)}}))
	}
	if err := p.Node().DAG.AddMany(ctx, blocks); err != nil {
		return err
	}
	for _, use := range uses { // much faster than the reconciler, which syncs between them
		if err := p.LocalPins().PinLocally(ctx, clusterapi.PinCid(use.Cid)); err != nil {
			return err
		}
	}
	_, err := p.Pinset().CommitUses(ctx, consensus.CommitOptions{}, authz.ForBucket+bucketID, nil,
		func(context.Context) ([]records.Use, []pinset.Op, error) { return uses, ops, nil })
	return err
}

// awaitIdle waits until the peer has finished its background work.
func awaitIdle(b *testing.B, s *server) {
	for {
		before := s.busy(b)
		time.Sleep(3 * time.Second)
		if s.busy(b)-before < 100*time.Millisecond {
			return
		}
	}
}

// timeJob prints the median duration of a job, and the peer's mean processor time.
func timeJob(b *testing.B, s *server, what string, rounds int, job func()) {
	var took []time.Duration
	busy := s.busy(b)
	for range rounds {
		began := time.Now()
		job()
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	fmt.Printf("%-42s %7.2f s, %7.2f s of the peer's processors\n", what, took[rounds/2].Seconds(),
		(s.busy(b)-busy).Seconds()/float64(rounds))
}

func measureCollection(b *testing.B, s *server, p *itest.Peer) {
	timeWithMemory(b, s, p, "repo gc", func() error {
		resp, err := http.Post(p.API+"/api/v0/repo/gc", "", nil)
		if err == nil {
			_, err = itest.ReadResponse(resp)
		}
		return err
	})
}

// timeWithMemory also prints the peak of the peer's anonymous memory during a job. That is its
// resident memory without the pages of files, which the kernel can reclaim.
func timeWithMemory(b *testing.B, s *server, p *itest.Peer, what string, job func() error) {
	mib := func() int { return must(p.Memory())(b)["anonymous"] >> 10 }
	before := mib()
	peak := before
	timeJob(b, s, what, 1, func() {
		done := make(chan error)
		go func() { done <- job() }()
		for {
			select {
			case err := <-done:
				testkit.Must(b, err)
				return
			case <-time.After(50 * time.Millisecond):
				peak = max(peak, mib())
			}
		}
	})
	fmt.Printf("%-42s %7d MiB, %d MiB before\n", "  its peak of anonymous memory", peak, before)
}
