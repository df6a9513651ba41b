package itest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

func needFaultMode(t *testing.T) {
	t.Helper()
	if !testkit.FaultMode() {
		t.Skip("takes minutes: only in fault mode (UNDERLAY_FAULT=1)")
	}
}

// TestColdLife has a row for each event in the life of a cluster with cold packs. After each, all
// content must have two readable copies. Outside fault mode it has an outage and a loss.
func TestColdLife(t *testing.T) {
	t.Parallel()
	short := []string{"wrong key", "a store is emptied"}
	usual := usualColdPace()
	fast := ColdPace{Round: 150 * time.Millisecond, PackSize: usual.PackSize} // eight days in 29 s
	for _, row := range []struct {
		name  string
		pace  ColdPace
		event func(*coldCluster)
	}{
		{"unreachable", usual, coldOutage("", func(b *storetest.Store) { b.Intercept(hangUp) })},
		{"wrong key", usual, coldOutage("InvalidAccessKeyId",
			func(b *storetest.Store) { b.Revoke(storetest.Key) })},
		{"throttled", usual, coldOutage("",
			func(b *storetest.Store) { b.Throttle(1<<30, storetest.SlowDown(), "") })},
		{"missing bucket", usual, coldOutage("", func(b *storetest.Store) {
			b.Throttle(1<<30, storetest.Refusal{Status: http.StatusNotFound, Code: "NoSuchBucket"}, "")
		})},
		{"a rule archives", usual, coldOutage("archive", archivePacks)},
		{"one holder cannot read", usual, (*coldCluster).oneHolderCannotRead},
		{"the key cannot read", usual, lacksPermission("s3:GetObject")},
		{"the key cannot write", usual, lacksPermission("s3:PutObject")},
		{"the key cannot list", usual, lacksPermission("s3:ListBucket")},
		{"the key cannot delete", usual, lacksPermission("s3:DeleteObject")},
		{"a store is emptied", usual, (*coldCluster).storeIsEmptied},
		{"the bucket is emptied", usual, (*coldCluster).bucketIsEmptied},
		{"a rule expires objects", usual, (*coldCluster).ruleExpires},
		{"a lock refuses deletions", fast, (*coldCluster).lockRefuses},
		{"a disk snapshot", usual, (*coldCluster).diskGoesBack},
		{"a copy beside the original", fast, (*coldCluster).copyRunsBeside},
		{"two members with one store", usual, (*coldCluster).twoMembersOneStore},
		{"a new ID", usual, (*coldCluster).newID},
		{"an empty disk", usual, (*coldCluster).emptyDisk},
		{"a removal after an unseen loss", ColdPace{Round: 24 * time.Hour, PackSize: usual.PackSize},
			(*coldCluster).removalAfterLoss},
		{"a peer gives up", usual, (*coldCluster).peerGivesUp},
		{"the setting changes", usual, (*coldCluster).settingChanges},
		{"two clusters", usual, (*coldCluster).twoClusters},
	} {
		if !testkit.FaultMode() && !slices.Contains(short, row.name) {
			continue
		}
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			c := startColdIn(t, row.pace, storetest.Start(t, storetest.LockedAWS()))
			row.event(c)
			c.expectWhole()
		})
	}
	t.Run("the directory is not mounted", func(t *testing.T) {
		t.Parallel()
		dir := t.TempDir()
		startCold(t, usual, "cold: "+dir).notMounted(dir)
	})
}

// packsOf returns the keys of the packs below a prefix of the place.
func packsOf(b *storetest.Store, store string) []string {
	return slices.DeleteFunc(b.List(coldPrefix+store),
		func(key string) bool { return !strings.Contains(key, "/packs/") })
}

func archivePacks(b *storetest.Store) {
	for _, key := range packsOf(b, "") {
		b.Archive(key)
	}
}

// coldOutage returns an event after which no peer can read its packs for a while.
func coldOutage(says string, begin func(*storetest.Store)) func(*coldCluster) {
	return func(c *coldCluster) {
		holders := c.Peers[:2]
		cid := c.fill(holders...)
		before := len(packsOf(c.bucket, ""))
		begin(c.bucket)
		c.duringOutage(cid, holders...)
		c.awaitSays(`s3://bucket/cold.*` + says + "|" + says + `.*s3://bucket/cold`)
		if says != "archive" {
			c.fillDisks()
		}
		c.bucket.Intercept(nil)
		c.bucket.AddKey(storetest.Key, storetest.Secret, "")
		c.bucket.Throttle(0, storetest.Refusal{}, "")
		c.bucket.Unarchive("")
		c.awaitWell()
		added := len(packsOf(c.bucket, "")) - before
		if added*usualColdPace().PackSize > 3*coldDisk {
			c.t.Errorf("the peers have uploaded %d more packs, as if they had lost theirs", added)
		}
	}
}

// fillDisks checks that writes go on for a part of a disk while no file may go, and then get 507.
func (c *coldCluster) fillDisks() {
	c.t.Helper()
	const size = 1 << 20
	for written := 0; written < 2*coldDisk; written += size {
		content := testkit.RandomBytes(size)
		cid, err := c.Peers[0].Add(content, "")
		if isStatus(err, http.StatusGatewayTimeout) && strings.Contains(err.Error(), "no room") {
			continue // the other holder has filled up since its last hello, as without cold packs
		}
		if err != nil {
			if !isStatus(err, http.StatusInsufficientStorage) || written < coldDisk/4 {
				c.t.Errorf("after %d bytes: got %v, want 507 after a quarter of a disk", written, err)
			}
			return
		}
		c.Acked(cid)
		c.content[cid] = content
	}
	c.t.Error("the peers have taken more than their disks hold")
}

func (c *coldCluster) oneHolderCannotRead() {
	p := c.Peers[1]
	cid := c.fill(c.Peers[:2]...)
	c.bucket.AddKey("own", storetest.Secret, "")
	c.restartWith(p, "s3_key", "own")
	c.awaitWell()
	c.bucket.Revoke("own")
	c.awaitDoubt(p)
	c.expectServed(cid, p, c.Peers[2])
	c.user.fails("peers rm " + c.Peers[0].Name + " --timeout 10s")
	c.user.must("peers", "drain", "--cancel", c.Peers[0].Name)
	c.bucket.AddKey("own", storetest.Secret, "")
}

// restartWith restarts a peer with another setting of storage.
func (c *coldCluster) restartWith(p *Peer, name string, value any) {
	c.t.Helper()
	if p.running {
		c.Stop(p)
	}
	changeSettings(c.t, p, func(s map[string]any) { set(s, "storage", name, value) })
	c.RestartReady(p)
}

// lacksPermission returns the event of a key that never had a permission. No file may go.
func lacksPermission(permission string) func(*coldCluster) {
	return func(c *coldCluster) {
		for _, p := range c.Peers {
			c.Stop(p)
		}
		c.bucket.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			needs := map[string]string{"GET": "s3:GetObject", "HEAD": "s3:GetObject",
				"PUT": "s3:PutObject", "DELETE": "s3:DeleteObject"}[r.Method]
			if r.URL.Query().Has("list-type") {
				needs = "s3:ListBucket"
			}
			if needs == permission {
				storetest.Refusal{Status: http.StatusForbidden, Code: "AccessDenied"}.Write(w)
			}
			return needs == permission
		})
		c.RestartReady(c.Peers...)
		c.fillDisks()
		c.awaitSays("needs the permission " + permission)
		c.bucket.Intercept(hangUp)
		for cid := range c.content {
			c.expectServed(cid, c.Peers[0])
		}
		c.bucket.Intercept(nil)
		c.fill(c.Peers[:2]...)
	}
}

func (c *coldCluster) storeIsEmptied() {
	p := c.Peers[1]
	cid := c.fill(c.Peers[:2]...)
	store := c.storeOf(p)
	for _, key := range c.bucket.List(coldPrefix + store) {
		c.bucket.Delete(key)
	}
	c.expectServed(cid, p)
	Eventually(c.t, coldWait, func() error { return p.readsAlone(cid, c.content[cid]) })
	c.awaitCold(p, "nothing is missing", func(v api.ColdVitals) bool {
		return p.collect() == nil && v.AbsentPacks == 0 // nobody fetches the unpinned blocks
	})
}

// bucketIsEmptied loses both copies, until the operator restores the versions of the objects.
func (c *coldCluster) bucketIsEmptied() {
	c.fill(c.Peers[:2]...)
	versions := make(map[string][]byte)
	for _, key := range c.bucket.List(coldPrefix) {
		versions[key], _ = c.bucket.Get(key)
		c.bucket.Delete(key)
	}
	for _, p := range c.Peers[:2] {
		c.awaitCold(p, "packs are absent", func(v api.ColdVitals) bool { return v.AbsentPacks > 0 })
	}
	c.awaitSays(`misses \d+ cold packs`)
	for cid := range c.content {
		Eventually(c.t, coldWait, func() error { return c.Peers[0].PinnedOn(cid, 0) })
	}
	for key, data := range versions {
		c.bucket.Put(key, data)
	}
}

func (c *coldCluster) ruleExpires() {
	c.fill(c.Peers[:2]...)
	c.bucket.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("X-Amz-Expiration", `expiry-date="Fri, 21 Dec 2040 00:00:00 GMT", rule-id="all"`)
		return false
	})
	for _, p := range c.Peers[:2] {
		c.awaitCold(p, "it sees the rule", func(v api.ColdVitals) bool { return v.Expires })
	}
	c.awaitSays("will delete the cold packs")
	c.fillDisks()
	c.bucket.Intercept(nil)
	c.awaitCold(c.Peers[0], "the rule is gone", func(v api.ColdVitals) bool { return !v.Expires })
}

// discard unpins a file, and collects its blocks on some peers.
func (c *coldCluster) discard(cid string, peers ...*Peer) {
	c.t.Helper()
	c.must(peers[0].RPC("pin/rm", cid))
	c.Unpinned(cid)
	delete(c.content, cid)
	for _, p := range peers {
		Eventually(c.t, coldWait, func() error {
			if err := p.collect(); err != nil || p.hasDAG(cid) == nil {
				return errors.Join(err, fmt.Errorf("%s still has %s", p.Name, cid))
			}
			return nil
		})
	}
}

// awaitDelay waits for the rounds after which a peer may delete the packs that are retired now. A
// busy machine takes longer for each.
func (c *coldCluster) awaitDelay(p *Peer) {
	c.t.Helper()
	file := filepath.Join(p.packsDir(), "cold-"+c.storeOf(p), "state.json")
	round := func() int {
		var state struct{ Round int }
		testkit.Must(c.t, json.Unmarshal(testkit.ReadFile(c.t, file), &state))
		return state.Round
	}
	for now, last := round(), round()+packs.RetiredRounds+2; now < last; now = round() {
		testkit.Eventually(c.t, coldWait, "a round ends", func() bool { return round() > now })
	}
}

// lockRefuses checks that unpinned content leaves the bucket after its delay and its lock.
func (c *coldCluster) lockRefuses() {
	p := c.Peers[0]
	store, cid := c.storeOf(p), c.fill(c.Peers[:2]...)
	old := packsOf(c.bucket, store)
	c.fill(c.Peers[:2]...)
	c.bucket.Lock(coldPrefix+store, storetest.R2().Locks[0])
	var refused atomic.Bool
	c.bucket.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodDelete && strings.Contains(r.URL.Path, store+"/packs/") {
			refused.Store(true)
		}
		return false
	})
	c.discard(cid, c.Peers[:2]...)
	c.awaitCold(p, "packs are retired", func(v api.ColdVitals) bool { return v.Retired > coldSize/2 })
	c.awaitSays("wait for deletion")
	c.awaitDelay(p)
	testkit.Eventually(c.t, coldWait, "the peer tries to delete a pack", refused.Load)
	c.awaitWell()
	c.bucket.Unlock()
	Eventually(c.t, coldWait, func() error {
		left := slices.DeleteFunc(packsOf(c.bucket, store),
			func(key string) bool { return !slices.Contains(old, key) })
		if len(left) > 1 { // the last one has blocks of both files
			return fmt.Errorf("%d of %d unneeded packs are left", len(left), len(old))
		}
		return nil
	})
}

// copyDir replaces a directory with a copy of another.
func copyDir(t *testing.T, from, to string) {
	t.Helper()
	testkit.Must(t, os.RemoveAll(to))
	testkit.Must(t, exec.Command("cp", "-Rp", from, to).Run())
}
