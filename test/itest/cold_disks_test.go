package itest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// The rows of TestColdLife in which disks, members or settings change.

// markCopied starts a stopped peer as a restored disk, and waits for its new ID.
func (c *coldCluster) markCopied(p *Peer) {
	c.t.Helper()
	testkit.WriteFile(c.t, filepath.Join(p.dir, "data", "cluster", "copied"), "")
	c.rejoin(p)
}

// rejoin starts a peer that gets a new ID, and waits until it has replaced its old one.
func (c *coldCluster) rejoin(p *Peer) {
	c.t.Helper()
	c.RestartReady(p)
	c.AwaitID(p)
	Eventually(c.t, coldWait, func() error { return p.reaches(len(c.Peers)) })
}

// expectSameStore checks that a peer becomes a holder again without uploading its content again.
// Besides the pack that was open, it may upload refetched bytes.
func (c *coldCluster) expectSameStore(p *Peer, before api.ColdVitals, refetched uint64) {
	c.t.Helper()
	c.expectWhole()
	for cid, content := range c.content {
		testkit.Must(c.t, p.readsAlone(cid, content))
	}
	after := c.awaitCold(p, "its uploads end", func(v api.ColdVitals) bool { return v.Waiting == 0 })
	most := before.Bytes + before.Waiting + 2*uint64(usualColdPace().PackSize) + refetched
	if after.Store != before.Store || after.Bytes > most {
		c.t.Errorf("the store has changed from %+v to %+v", before, after)
	}
}

func anyCold(api.ColdVitals) bool { return true }

// diskGoesBack restores a snapshot that lacks a later pin, and has one that was collected since.
func (c *coldCluster) diskGoesBack() {
	p := c.Peers[1]
	data, snapshot := filepath.Join(p.dir, "data"), filepath.Join(p.dir, "snapshot")
	c.fill(c.Peers[:2]...)
	gone := c.fill(c.Peers[:2]...)
	c.Stop(p)
	copyDir(c.t, data, snapshot)
	c.RestartReady(p)
	c.fill(c.Peers[:2]...)
	c.discard(gone, c.Peers[:2]...)
	before := c.awaitCold(p, "packs are retired", func(v api.ColdVitals) bool { return v.Retired > 0 })
	c.Stop(p)
	copyDir(c.t, snapshot, data)
	c.markCopied(p)
	// It fetches the later pin while it takes in the objects that have it.
	c.expectSameStore(p, before, coldDisk)
}

func (c *coldCluster) newID() {
	p := c.Peers[1]
	c.fill(c.Peers[:2]...)
	before := c.awaitCold(p, "it reports", anyCold)
	c.Stop(p)
	c.markCopied(p)
	c.expectSameStore(p, before, 0)
}

// copyRunsBeside starts a copy of a holder's packs in a cluster without pins, where all its blocks
// are garbage.
func (c *coldCluster) copyRunsBeside() {
	p := c.Peers[1]
	c.fill(c.Peers[:2]...)
	store := c.storeOf(p)
	objects := packsOf(c.bucket, store)
	rehearsal := NewManualCluster(c.t, "")
	twin := rehearsal.Join("twin")
	rehearsal.Stop(twin)
	c.Stop(p)
	copyDir(c.t, p.packsDir(), twin.packsDir())
	var storage any
	changeSettings(c.t, p, func(s map[string]any) { storage = s["storage"] })
	changeSettings(c.t, twin, func(s map[string]any) { s["storage"] = storage })
	twin.env = p.env
	c.RestartReady(p)
	rehearsal.RestartReady(twin)
	c.awaitCold(twin, "packs are retired", func(v api.ColdVitals) bool {
		return twin.collect() == nil && v.Retired > coldSize/2
	})
	c.awaitCold(p, "it sees the copy", func(v api.ColdVitals) bool { return v.OtherDisk })
	c.awaitSays("Another disk has used the cold store")
	c.awaitDelay(twin)
	rehearsal.Stop(twin)
	for _, key := range objects {
		if _, found := c.bucket.Get(key); !found {
			c.t.Errorf("the copy has deleted %s", key)
		}
	}
}

func (c *coldCluster) twoMembersOneStore() {
	original, p := c.Peers[1], c.Peers[2]
	c.fill(c.Peers[:2]...)
	c.Stop(original)
	c.Stop(p)
	copyDir(c.t, original.packsDir(), p.packsDir())
	c.RestartReady(original, p)
	c.awaitSays("ipfs/packs")
	c.Stop(p)
	testkit.Must(c.t, os.RemoveAll(p.packsDir()))
	c.RestartReady(p)
	if c.storeOf(p) == c.storeOf(original) {
		c.t.Error("the emptied peer has kept the store")
	}
	c.fill(original, p)
}

func (c *coldCluster) emptyDisk() {
	p := c.Peers[1]
	c.fill(c.Peers[:2]...)
	old := c.storeOf(p)
	c.Kill(p)
	c.Wipe(p)
	c.rejoin(p)
	c.expectWhole()
	c.removeStore(old)
}

// removeOnceIdle removes a store as soon as its token is three rounds old.
func (c *coldCluster) removeOnceIdle(store string) {
	c.t.Helper()
	Eventually(c.t, coldWait, func() error {
		out := c.user.run("", "cold", "rm", "--force", store)
		if out.code != 0 {
			return errors.New(out.stderr)
		}
		return nil
	})
}

// removeStore checks that the operator learns of a store without a member, and can remove only it.
func (c *coldCluster) removeStore(store string) {
	c.t.Helper()
	c.awaitSays(store)
	c.user.says("cold ls", store)
	c.user.fails("cold rm --force "+c.storeOf(c.Peers[0]), c.Peers[0].Name)
	c.user.fails("cold rm "+store, "--force")
	c.user.must("cold", "rm", "--force", store)
	if left := c.bucket.List(coldPrefix + store); len(left) > 0 {
		c.t.Errorf("the removed store still has %v", left)
	}
}

// peerGivesUp follows the manual: a peer leaves, and comes back without the setting. It then gains
// the setting again, as the peers of an existing cluster do.
// removalAfterLoss removes the last peer with a whole store, before a round has shown the others
// their losses. They are holders already, so only the removal's listing makes them fetch.
func (c *coldCluster) removalAfterLoss() {
	c.awaitWell()
	c.awaitRoom(c.Peers)
	content := testkit.RandomBytes(coldSize)
	cid := c.addOn(content, c.Peers...)
	c.content[cid] = content
	c.must(c.Peers[0].post("/pins/"+cid+"?replication-min=2&replication-max=3", ""))
	testkit.Must(c.t, c.Peers[0].PinnedOn(cid, 3))
	last := c.Peers[2]
	for _, p := range c.Peers[:2] {
		p.awaitUploads(c.t)
		for _, key := range packsOf(c.bucket, c.storeOf(p)) {
			c.bucket.Delete(key)
		}
	}
	Eventually(c.t, coldWait, func() error {
		if out := c.user.run("", "peers", "rm", last.Name); out.code != 0 {
			return errors.New(out.stderr)
		}
		return nil
	})
	c.StopRemoved(last)
}

func (c *coldCluster) peerGivesUp() {
	p := c.Peers[1]
	c.fill(c.Peers[:2]...)
	old := c.storeOf(p)
	c.user.must("peers", "rm", p.Name)
	c.StopRemoved(p)
	c.Wipe(p)
	var storage any
	changeSettings(c.t, p, func(s map[string]any) {
		storage, s["storage"] = s["storage"], map[string]any{"max": StorageMax}
	})
	c.rejoin(p)
	c.removeStore(old)
	Eventually(c.t, coldWait, func() error { return p.knowsFreeSpace(3, 0) })
	content := testkit.RandomBytes(coldSize)
	c.content[c.addOn(content, p, c.Peers[0])] = content
	c.Stop(p)
	changeSettings(c.t, p, func(s map[string]any) { s["storage"] = storage })
	c.RestartReady(p)
	c.awaitCold(p, "its earlier content is cold", func(v api.ColdVitals) bool {
		return v.Bytes > coldSize/2 && v.DiskUsed < coldDisk
	})
}

func (c *coldCluster) settingChanges() {
	p := c.Peers[1]
	cid := c.fill(c.Peers[:2]...)
	store := c.storeOf(p)
	c.Stop(p)
	settings := filepath.Join(p.dir, "underlay.yaml")
	original := testkit.ReadFile(c.t, settings)
	only := func(name, value string) func(map[string]any) {
		return func(s map[string]any) { s["storage"] = map[string]any{name: value} }
	}
	for name, change := range map[string]func(map[string]any){
		"no place":           only("max", StorageMax),
		"an empty directory": only("cold", c.t.TempDir()),
		"another prefix":     func(s map[string]any) { set(s, "storage", "cold", "s3://bucket/other") },
	} {
		changeSettings(c.t, p, change)
		if code, out := daemon(c.t, "--config", settings); code <= 0 ||
			!strings.Contains(out, "storage.cold") {
			c.t.Errorf("%s: got the exit code %d, want a refusal\n%s", name, code, out)
		}
		testkit.WriteFile(c.t, settings, original)
	}
	for _, key := range c.bucket.List(coldPrefix + store) {
		data, _ := c.bucket.Get(key)
		c.bucket.Put("moved/"+strings.TrimPrefix(key, coldPrefix), data)
		c.bucket.Delete(key)
	}
	c.restartWith(p, "cold", "s3://bucket/moved")
	testkit.Must(c.t, p.readsAlone(cid, c.content[cid]))
}

func (c *coldCluster) twoClusters() {
	c.fill(c.Peers[:2]...)
	other := startColdIn(c.t, usualColdPace(), c.bucket)
	other.fill(other.Peers[:2]...)
	theirs := other.storeOf(other.Peers[0])
	c.user.says("cold ls", theirs, c.storeOf(c.Peers[0]))
	c.user.fails("cold rm --force "+theirs, "cluster")
	other.expectWhole()
	if out := c.user.run("", "status"); strings.Contains(out.stdout, theirs) {
		c.t.Errorf("the status names another cluster's store:\n%s", out.stdout)
	}
}

// notMounted leaves an empty mount point. The volume comes back, and later one store is lost.
func (c *coldCluster) notMounted(dir string) {
	holders := c.Peers[:2]
	cid := c.fill(holders...)
	aside := filepath.Join(c.t.TempDir(), "volume")
	testkit.Must(c.t, errors.Join(os.Rename(dir, aside), os.Mkdir(dir, 0o700)))
	c.duringOutage(cid, holders...)
	c.Stop(holders[1])
	c.RestartReady(holders[1])
	c.awaitDoubt(holders[1])
	c.awaitSays("mount")
	written, err := os.ReadDir(dir)
	testkit.Must(c.t, err)
	for _, p := range holders { // the third peer has uploaded nothing, so it may begin again
		if slices.ContainsFunc(written, func(e os.DirEntry) bool { return e.Name() == c.storeOf(p) }) {
			c.t.Errorf("%s has written to the mount point", p.Name)
		}
	}
	Eventually(c.t, time.Minute, func() error {
		return errors.Join(os.RemoveAll(dir), os.Rename(aside, dir))
	})
	c.expectWhole()

	store := filepath.Join(dir, c.storeOf(holders[1]))
	Eventually(c.t, time.Minute, func() error { return os.RemoveAll(store) })
	marker := c.awaitSays(fmt.Sprintf(`(%s/[\w.]*\w)`, regexp.QuoteMeta(store)))[1]
	testkit.Must(c.t, os.Mkdir(store, 0o700))
	testkit.WriteFile(c.t, marker, "")
	c.expectWhole()
}
