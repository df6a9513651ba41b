package itest

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// storedColdDisk is the storage.max in testdata/store-cold.sh. The stored content is larger.
const storedColdDisk = 6 << 20

// startStoredCold starts the peers that a release has left with cold packs in a directory.
func startStoredCold(t *testing.T, release string) *Cluster {
	t.Helper()
	c := unpackStored(t, filepath.Join("testdata", "cold-by-"+commitOf(t, release)+".tar.zst"), 0)
	for _, p := range c.Peers {
		p.env = append(p.env, ColdPace{Round: time.Hour, PackSize: 1 << 20}.env()...)
		changeSettings(t, p, func(settings map[string]any) {
			set(settings, "storage", "max", fmt.Sprint(storedColdDisk, "B"))
			set(settings, "storage", "cold", filepath.Join(c.Dir, "cold"))
		})
	}
	c.RestartReady(c.Peers...)
	c.useStoredToken()
	c.learnIDs()
	return c
}

// useStoredCold reads the stored content, and adds more than a disk holds. The peers must thus
// upload packs, although the upgrade is not finished.
func (c *Cluster) useStoredCold(t *testing.T) (added string, content []byte) {
	t.Helper()
	for _, p := range c.Peers {
		c.coldOf(p, func(p api.PeerOverview) bool {
			return isUploading(p) && p.Cold.AbsentPacks == 0 && p.Cold.Bytes > storedColdDisk
		})
	}
	c.expectAnswers(t)
	content = testkit.Noise(1, storedColdDisk+1<<20)
	added = c.add(c.Peers[0], content, "cid-version=1")
	Eventually(t, time.Minute, func() error { return c.Peers[0].PinnedOn(added, len(c.Peers)) })
	c.awaitUpgrade(c.Peers[0], func(u api.Upgrade) bool { return !u.RollbackUntil.IsZero() })
	return added, content
}

// The previous release reads the cold packs that this one has uploaded, and its own.
func TestColdPacksSurviveARollback(t *testing.T) {
	t.Parallel()
	previous, c := Previous(t), startStoredCold(t, "0.8")
	added, content := c.useStoredCold(t)
	c.switchAll(previous, c.Peers...)
	stored := readAnswers(t, filepath.Join(c.Dir, "answers.txt"))["content"]
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error { return p.hasContent(stored) })
	}
	c.expectEverywhere(added, content)
}
