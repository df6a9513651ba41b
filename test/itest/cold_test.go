package itest

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

const (
	coldDisk   = 12 << 20     // storage.max
	coldSize   = 2 * coldDisk // of a file that fits on no disk
	coldPrefix = "cold/"      // in the bucket
	coldWait   = 3 * time.Minute
)

func usualColdPace() ColdPace { return ColdPace{Round: 15 * time.Second, PackSize: 1 << 20} }

// coldCluster is three peers with small disks and two copies in a cold place.
type coldCluster struct {
	*Cluster
	t       *testing.T
	user    *commandLine
	bucket  *storetest.Store  // nil for another place
	content map[string][]byte // by CID
}

// bucketPlace returns the settings of storage for a bucket.
func bucketPlace(endpoint, key, secret string) string {
	return fmt.Sprintf("cold: s3://%s/cold, s3_endpoint: %s, s3_key: %s, s3_secret: %s",
		storetest.Bucket, endpoint, key, secret)
}

func startCold(t *testing.T, pace ColdPace, place string, args ...string) *coldCluster {
	t.Helper()
	settings := fmt.Sprintf("storage: {max: %dB, %s}\n"+
		"cluster: {replication_min: 2, replication_max: 2}\n", coldDisk, place)
	c := StartCold(t, pace, append(args, "--config", settingsFile(t, settings))...)
	return withColdPlace(t, c)
}

func withColdPlace(t *testing.T, c *Cluster) *coldCluster {
	user := c.shell()
	user.env = append(user.env, "UNDERLAY_API="+c.Peers[0].API)
	return &coldCluster{Cluster: c, t: t, user: user, content: make(map[string][]byte)}
}

func startColdIn(t *testing.T, pace ColdPace, bucket *storetest.Store,
	args ...string) *coldCluster {
	t.Helper()
	c := startCold(t, pace, bucketPlace(bucket.URL, storetest.Key, storetest.Secret), args...)
	c.bucket = bucket
	return c
}

// fill adds a file that fits on no disk, and returns when two peers have it, for the most part
// only in the place.
func (c *coldCluster) fill(holders ...*Peer) string {
	c.t.Helper()
	c.awaitWell()
	c.awaitRoom(holders)
	content := testkit.RandomBytes(coldSize)
	cid := c.addOn(content, holders...)
	c.content[cid] = content
	for _, p := range holders {
		c.awaitCold(p, "its uploads end", func(v api.ColdVitals) bool {
			return v.Waiting == 0 && v.Bytes > coldSize*3/4 && v.DiskUsed < coldDisk*3/4
		})
		if got := p.keptBytes(c.t); got > coldDisk {
			c.t.Errorf("%s has %d bytes of packs on its disk, want at most %d", p.Name, got, coldDisk)
		}
	}
	return cid
}

// awaitRoom waits until the first holder knows that all have more room than their disks. A peer's
// hellos have its disk's room until its first token is written.
func (c *coldCluster) awaitRoom(holders []*Peer) {
	c.t.Helper()
	Eventually(c.t, coldWait, func() error {
		var metrics []clusterapi.Metric
		err := holders[0].get("/monitor/metrics/freespace", &metrics)
		for _, p := range holders {
			if !slices.ContainsFunc(metrics, func(m clusterapi.Metric) bool {
				free, _ := strconv.ParseInt(m.Value, 10, 64)
				return m.Peer.String() == p.ID && free > coldSize
			}) {
				return errors.Join(err, fmt.Errorf("%s lacks room: %v", p.Name, metrics))
			}
		}
		return nil
	})
}

func (p *Peer) packsDir() string { return filepath.Join(p.dir, "data", "ipfs", "packs") }

func (p *Peer) keptBytes(t *testing.T) (sum int64) {
	files, err := filepath.Glob(filepath.Join(p.packsDir(), "kept-*.car"))
	testkit.Must(t, err)
	for _, file := range files {
		if info, err := os.Stat(file); err == nil { // the peer may have deleted it
			sum += info.Size()
		}
	}
	return sum
}

// awaitCold waits for a state of a peer's cold packs, and returns it.
func (c *coldCluster) awaitCold(p *Peer, event string,
	ok func(api.ColdVitals) bool) api.ColdVitals {
	c.t.Helper()
	return p.awaitCold(c.t, event, ok)
}

// awaitCold ignores a cached overview from before the call, which would lack the latest writes.
func (p *Peer) awaitCold(t testing.TB, event string,
	ok func(api.ColdVitals) bool) (v api.ColdVitals) {
	t.Helper()
	began := time.Now()
	Eventually(t, coldWait, func() error {
		var o api.Overview
		if err := p.get("/overview", &o); err != nil {
			return err
		}
		if o.At.Before(began) {
			return fmt.Errorf("%s: waiting until %s: the overview is from %s", p.Name, event, o.At)
		}
		own, _ := o.Peer(o.Asked)
		if own.Cold == nil || !ok(*own.Cold) {
			return fmt.Errorf("%s: waiting until %s: got %+v", p.Name, event, own.Cold)
		}
		v = *own.Cold
		return nil
	})
	return v
}

// storeOf returns the ID of a peer's store.
func (c *coldCluster) storeOf(p *Peer) string {
	c.t.Helper()
	return c.awaitCold(p, "it has a store", func(v api.ColdVitals) bool { return v.Store != "" }).Store
}

func (c *coldCluster) awaitDoubt(peers ...*Peer) {
	c.t.Helper()
	for _, p := range peers {
		c.awaitCold(p, "it is in doubt", func(v api.ColdVitals) bool { return v.Doubt != "" })
	}
}

// awaitWell waits until all peers can use their place, and all content has its two copies.
func (c *coldCluster) awaitWell() {
	c.t.Helper()
	for _, p := range c.running() {
		c.awaitCold(p, "it is well", func(v api.ColdVitals) bool {
			return !v.Listed.IsZero() && v.Doubt == "" && v.Failure == "" && v.ArchivedPacks == 0
		})
		Eventually(c.t, coldWait, func() error { return p.knowsFreeSpace(len(c.running()), 0) })
	}
	for cid := range c.content {
		Eventually(c.t, coldWait, func() error { return c.running()[0].PinnedOn(cid, 2) })
	}
}

// expectWhole waits until the cluster is well. Then every peer must serve all content, and two
// must have it themselves.
func (c *coldCluster) expectWhole() {
	c.t.Helper()
	c.awaitWell()
	for cid, want := range c.content {
		Eventually(c.t, coldWait, func() error {
			var failures []error
			for _, p := range c.running() {
				if err := p.readsAlone(cid, want); err != nil {
					failures = append(failures, err)
				}
			}
			if len(c.running())-len(failures) < 2 {
				return errors.Join(failures...)
			}
			return nil
		})
		c.expectServed(cid, c.running()...)
	}
}

func (c *coldCluster) expectServed(cid string, peers ...*Peer) {
	c.t.Helper()
	for _, p := range peers {
		if got, err := p.Fetch("/ipfs/" + cid); err != nil || !bytes.Equal(got, c.content[cid]) {
			c.t.Errorf("%s through %s: got %d bytes, %v", cid, p.Name, len(got), err)
		}
	}
}

// readsAlone returns nil if a peer reads a file without the other members.
func (p *Peer) readsAlone(cid string, want []byte) error {
	got, err := p.NodeRPC("cat", cid, "offline=true")
	if err != nil || got != string(want) {
		return fmt.Errorf("%s reads %d bytes of %s, want %d: %v", p.Name, len(got), cid, len(want), err)
	}
	return nil
}

// awaitSays waits until the output of `underlay status` matches a pattern, and returns its groups.
func (c *coldCluster) awaitSays(pattern string) (groups []string) {
	c.t.Helper()
	Eventually(c.t, coldWait, func() error {
		out := c.user.run("", "status")
		groups = regexp.MustCompile(pattern).FindStringSubmatch(
			strings.Join(strings.Fields(out.stdout), " "))
		if groups == nil {
			return fmt.Errorf("the status lacks %q:\n%s%s", pattern, out.stdout, out.stderr)
		}
		return nil
	})
	return groups
}

// hangUp is a bucket that closes every connection.
func hangUp(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) }

// duringOutage checks what clients see while no holder of a cold file can read it.
func (c *coldCluster) duringOutage(cid string, holders ...*Peer) {
	c.t.Helper()
	before, err := c.Peers[0].Allocations()
	testkit.Must(c.t, err)
	c.awaitDoubt(holders...)
	for _, p := range []*Peer{holders[0], c.Peers[2]} {
		if _, err := p.Fetch("/ipfs/" + cid); !isStatus(err, http.StatusServiceUnavailable) {
			c.t.Errorf("cold content through %s: got %v, want 503", p.Name, err)
		}
	}
	for _, p := range c.Peers {
		testkit.Must(c.t, health(p))
		small := testkit.RandomBytes(300_000)
		added := c.add(p, small, "")
		c.content[added] = small
		c.expectServed(added, c.Peers...)
	}
	if after, err := c.Peers[0].Allocations(); err != nil || after[cid] != before[cid] {
		c.t.Errorf("the pin has changed from %s to %s, %v", before[cid], after[cid], err)
	}
}

// Content exceeds the disks. While the bucket is down, only cold reads fail.
func TestColdBucketGoesDown(t *testing.T) {
	t.Parallel()
	c := startColdIn(t, usualColdPace(), storetest.Start(t, storetest.AWS()))
	holders := c.Peers[:2]
	cid := c.fill(holders...)
	c.bucket.Intercept(hangUp)
	c.duringOutage(cid, holders...)
	c.bucket.Intercept(nil)
	c.awaitWell()
	c.expectServed(cid, c.Peers[2])
}
