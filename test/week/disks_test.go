package week

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// These faults strike the workers at a random moment, and the operator's own content at the worst.

// wipe loses the disk of a peer between the commit of an overwrite and its response.
func wipe(r *run) {
	o, bucket, keys := r.operator, "overwritten", []string{"a", "b", "c", "d"}
	o.insist("create-bucket "+bucket, func(p peer) error {
		return allow(http.StatusConflict,
			errorOf(p.s3.CreateBucket(p.ctx, &s3.CreateBucketInput{Bucket: &bucket})))
	})
	old, next := r.noise(o.choices.Uint64(), 1000), make(map[string][]byte)
	for _, key := range keys {
		o.insist("put "+bucket+"/"+key, putObject(bucket, key, old))
		// Holders fetch a larger upload while it runs.
		next[key] = r.noise(o.choices.Uint64(), testkit.Scaled(1<<20, 7<<20))
	}
	p := r.victim("wipe", 30)
	acked := r.killAtFirstCommit(p, bucket, next)
	r.replaceDisk(p)
	for _, key := range keys {
		got, through := query(o, "read "+bucket+"/"+key+" after its overwrite", getObject(bucket, key))
		if !bytes.Equal(got, next[key]) && (acked[key] || !bytes.Equal(got, old)) {
			o.failf("%s/%s: want the last acknowledged version or a later one, but %s shows %s", bucket,
				key, through, digest(got))
		}
		o.insist("delete "+bucket+"/"+key, func(p peer) error {
			return errorOf(p.s3.DeleteObject(p.ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: &key}))
		})
	}
	o.insist("remove-bucket "+bucket, func(p peer) error {
		return allow(http.StatusNotFound,
			errorOf(p.s3.DeleteBucket(p.ctx, &s3.DeleteBucketInput{Bucket: &bucket})))
	})
}

// killAtFirstCommit overwrites objects through a peer, and kills it as soon as a new version is
// listed, or a request has ended. It reports which overwrites were acknowledged.
func (r *run) killAtFirstCommit(p *itest.Peer, bucket string,
	objects map[string][]byte) (acked map[string]bool) {
	through := r.operator.clients[r.indexOf(p.ID)]
	through.ctx = r.ctx
	watching, stop := context.WithTimeout(r.ctx, waitTimeout)
	defer stop()
	var writing sync.WaitGroup
	var mu sync.Mutex
	acked = make(map[string]bool)
	for key, data := range objects {
		writing.Go(func() {
			defer stop()
			err := putObject(bucket, key, data)(through)
			mu.Lock()
			defer mu.Unlock()
			acked[key] = err == nil
		})
	}
	isNew := func(o types.Object) bool { return int(*o.Size) == len(objects[*o.Key]) }
	for syncs.Sleep(watching, time.Millisecond) {
		list, err := through.s3.ListObjectsV2(watching, &s3.ListObjectsV2Input{Bucket: &bucket})
		if err == nil && slices.ContainsFunc(list.Contents, isNew) {
			break
		}
	}
	r.cluster.Kill(p)
	writing.Wait()
	return acked
}

// losePacks restarts a peer without its blocks. While it fetches them again, it becomes the only
// holder of a pin, whose other copies must stay until its own is whole.
func losePacks(r *run) {
	o := r.operator
	const block = 64
	file := &content{data: r.noise(o.choices.Uint64(), block*testkit.Scaled(100, 20000))}
	o.insist("add many blocks", func(p peer) (err error) {
		file.cid, err = p.Add(file.data, fmt.Sprint("cid-version=1&chunker=size-", block))
		return err
	})
	p := r.victim("lose-packs", 30)
	r.assign(file, p, r.cluster.Peers[(r.indexOf(p.ID)+1)%r.peers])
	r.cluster.Kill(p)
	r.outage(p)
	r.must(os.RemoveAll(filepath.Join(p.Dir(), "data", "ipfs", "packs")))
	r.cluster.RestartReady(p)
	r.expectOnlyHolder(p, file)
}

// expectOnlyHolder makes a peer the only holder of a file, checks its copy, and unpins the file.
func (r *run) expectOnlyHolder(p *itest.Peer, file *content) {
	r.assign(file, p)
	r.operator.insist("collect all peers", collectAll)
	r.expectCopy(p, file)
	r.unpin(file)
}

const (
	// cacheDisk has space for one whole pack of cached blocks, because only whole packs are evicted.
	cacheDisk = 100 << 20
	// measureTime is the time in which a peer measures a grown store. That syncs its local pins, but
	// not its index.
	measureTime = 12 * time.Second
)

// killNewHolder kills a peer whose cached copy has just become the only one of a pin. Visitors then
// fill its cache. The workers pause, because their collections would sync the index.
func killNewHolder(r *run) {
	o := r.operator
	p := r.victim("kill-new-holder", 30)
	other := r.cluster.Peers[(r.indexOf(p.ID)+1)%r.peers]
	r.working.Lock()
	defer r.working.Unlock()
	o.insist("collect all peers", collectAll)
	r.shrunk.Store(true)
	r.cluster.Reconfigure(p, "storage", "max", fmt.Sprint(cacheDisk, "B"))
	file := r.cacheOn(p, other, cacheDisk/20)
	r.cluster.Stop(p) // the index reaches the disk with the cached blocks
	r.cluster.RestartReady(p)
	r.awaitVoters()
	r.assign(file, p)
	syncs.Sleep(r.ctx, measureTime)
	r.cluster.Kill(p)
	r.cluster.RestartReady(p)
	r.awaitVoters()
	r.cacheOn(p, other, cacheDisk)
	r.expectCopy(p, file)
	r.unpin(file)
	r.cluster.Reconfigure(p, "storage", "max", itest.StorageMax)
	o.insist("collect all peers", collectAll)
}

// cacheOn stores a new file on the origin without a pin, and lets a visitor read it through p.
func (r *run) cacheOn(p, origin *itest.Peer, size int) *content {
	o := r.operator
	defer func() { o.only = anyPeer }()
	file := o.newFile(r.noise(o.choices.Uint64(), size))
	o.only = r.indexOf(origin.ID)
	o.insist("store "+file.cid, func(p peer) error {
		return errorOf(p.Add(file.data, "cid-version=1&pin=false"))
	})
	o.only = r.indexOf(p.ID)
	o.expectServed("as a visitor", "/ipfs/"+file.cid, file)
	return file
}

// assign pins a file on exactly these holders, and waits until they report it as pinned.
func (r *run) assign(file *content, holders ...*itest.Peer) {
	var ids, want []string
	for _, p := range holders {
		ids, want = append(ids, p.ID), append(want, p.Name)
	}
	slices.Sort(want)
	r.operator.insist(fmt.Sprint("assign ", file, " ", want), func(p peer) error {
		return errorOf(p.api.Pin(p.ctx, file.cid, url.Values{"replication": {fmt.Sprint(len(ids))},
			"user-allocations": {strings.Join(ids, ",")}}))
	})
	await(r.operator, "the holders of "+file.cid, want, func(p peer) (names []string, err error) {
		status, err := statusOfPin(file.cid)(p)
		for _, on := range status.Peers {
			if on.Status == client.Pinned {
				names = append(names, on.Name)
			}
		}
		slices.Sort(names)
		return names, err
	})
}

// expectCopy checks that a peer has all blocks of a file that it has reported as pinned.
func (r *run) expectCopy(p *itest.Peer, file *content) {
	o := r.operator
	o.only = r.indexOf(p.ID)
	defer func() { o.only = anyPeer }()
	o.expectBytes("the confirmed copy", file, func(p peer) ([]byte, error) {
		data, err := p.RPCOn(p.Name, "cat", file.cid, "offline=true")
		return []byte(data), err
	})
}

// unpin removes a pin of the operator.
func (r *run) unpin(file *content) {
	r.operator.insist("unpin "+file.cid, func(p peer) error {
		return allow(http.StatusNotFound, errorOf(p.api.UnpinOwn(p.ctx, file.cid)))
	})
}
