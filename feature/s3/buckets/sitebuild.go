package buckets

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/gateway/website"
	"github.com/underlay/underlay/peer/pins"
)

// maxCachedBuilds bounds the number of websites for which a peer caches the last build.
const maxCachedBuilds = 4096

// siteBuild is the folder that this peer last built for a website, with the changes since. It is
// only in memory, so the first publication after a restart or an election reads all objects.
type siteBuild struct {
	root     clusterapi.Cid // the folder's CID; undefined before the first build
	changes  *pinset.Watch
	errorKey string // the key of the error document when the folder was built
	omitted  string // the key of one hidden object; empty if there is none
}

// buildCache keeps the website builds between publications, by the ID of their bucket.
type buildCache struct {
	mu       sync.Mutex
	byBucket map[string]*siteBuild
}

// take removes and returns a bucket's website build, or an empty one. The caller must pass the
// result to put, or discard it.
func (all *buildCache) take(bucket string) *siteBuild {
	all.mu.Lock()
	defer all.mu.Unlock()
	d := all.byBucket[bucket]
	if d == nil {
		return new(siteBuild)
	}
	delete(all.byBucket, bucket)
	return d
}

// put caches a website build. If there are too many, it discards some other one.
func (all *buildCache) put(bucket string, b *siteBuild) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byBucket == nil {
		all.byBucket = make(map[string]*siteBuild)
	}
	if rival := all.byBucket[bucket]; rival != nil {
		rival.discard()
	}
	for other, old := range all.byBucket {
		if len(all.byBucket) < maxCachedBuilds {
			break
		}
		old.discard()
		delete(all.byBucket, other)
	}
	all.byBucket[bucket] = b
}

func (b *siteBuild) discard() {
	if b.changes != nil {
		b.changes.Close()
	}
}

// update returns the store step that brings a website's build up to date. shown is the CID that the
// website shows. Only that folder is certain to be stored, so a build with another root is rebuilt
// from scratch.
func (b *Bucket) update(d *siteBuild, shown, errorKey string) pins.Store {
	return func(ctx context.Context, w pins.Write, to ipld.DAGService) ([]clusterapi.Cid, error) {
		keys, known := b.changedKeys(d)
		if !known || d.root.String() != shown || d.errorKey != errorKey {
			d.discard()
			d.changes = b.s.o.State.WatchValues(b.keyPrefix(""))
			d.errorKey, d.omitted = errorKey, ""
			return b.asFolder(&d.root, d.selects, errorKey)(ctx, w, to)
		}
		if err := b.updateOmitted(ctx, d, keys); err != nil {
			return nil, fmt.Errorf("look for hidden objects in bucket %s: %w", b.Name, err)
		}
		node, err := folderUpdate{b, linkingDAG{to}, errorKey}.root(ctx, d.root.Cid, keys)
		if err != nil {
			return nil, fmt.Errorf("change the folder of bucket %s: %w", b.Name, err)
		}
		d.root = clusterapi.NewCid(node.Cid())
		return []clusterapi.Cid{d.root}, nil
	}
}

// selects is the selection of a website. It remembers the first hidden object.
func (b *siteBuild) selects(o Object) (bool, error) {
	if b.omitted == "" && o.isHidden() {
		b.omitted = o.Key
	}
	return !o.isHidden(), nil
}

// updateOmitted updates a build's example of a hidden object after some keys have changed. It reads
// all objects only if that example is gone.
func (b *Bucket) updateOmitted(ctx context.Context, d *siteBuild, keys []string) error {
	for _, key := range keys {
		if key != d.omitted && (d.omitted != "" || !website.IsHidden(key)) {
			continue
		}
		o, err := b.head(ctx, key)
		switch {
		case err != nil:
			return err
		case o.isHidden():
			d.omitted = key
		case key == d.omitted:
			d.omitted, err = b.firstHidden(ctx)
			return err
		}
	}
	return nil
}

// withdrawHidden has the website published again if it may show hidden objects, as those of
// releases before 0.9 do. Until the upgrade is finished, such a leader may return.
func (b *Bucket) withdrawHidden(ctx context.Context) error {
	if !b.Site.On ||
		b.Site.Omitted != "" && capability.Finished(ctx, b.s.o.State, capability.Release09) {
		return nil
	}
	if hidden, err := b.firstHidden(ctx); hidden == "" || err != nil {
		return err
	}
	return b.s.commitOne(ctx, b.note(siteNotes))
}

// firstHidden returns the first key that a website leaves out, or "".
func (b *Bucket) firstHidden(ctx context.Context) (string, error) {
	for o, err := range b.Current(ctx) {
		if err != nil || o.isHidden() {
			return o.Key, err
		}
	}
	return "", nil
}

// changedKeys returns and forgets the object keys that may have changed since the website's last
// build. known is false if the list is incomplete.
func (b *Bucket) changedKeys(d *siteBuild) (keys []string, known bool) {
	if d.changes == nil {
		return nil, false
	}
	changed, complete := d.changes.Take()
	if !complete {
		return nil, false
	}
	unlinked := 0 // counts the changed records of long keys that no changed link leads to
	for _, at := range changed {
		if strings.HasPrefix(at, b.keyPrefix("l/")) {
			unlinked++
		}
	}
	var follow func(prefix, stems string)
	follow = func(prefix, stems string) {
		from, _ := slices.BinarySearch(changed, prefix)
		to, _ := slices.BinarySearch(changed, prefix+endOfPrefix)
		if stems != "" {
			unlinked -= to - from
		}
		for _, at := range changed[from:to] {
			if rest := at[len(prefix):]; len(rest) < stemBytes {
				keys = append(keys, stems+rest)
			} else {
				follow(b.rangeOfLink(at), stems+rest)
			}
		}
	}
	follow(b.keyPrefix("o/"), "")
	// The list of keys is incomplete if the record of a long key has changed but its links have not.
	// A restore can cause that, because it does not rewrite unchanged links.
	return keys, unlinked == 0
}
