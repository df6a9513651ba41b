package itest

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// TestColdPageForOnePeer follows cold.md with a single peer. It leaves its bucket for a directory,
// does without the setting, and finally recovers its content from the bucket alone.
func TestColdPageForOnePeer(t *testing.T) {
	t.Parallel()
	bucket, backups := storetest.Start(t, storetest.AWS()), t.TempDir()
	settings := "backup: {to: " + backups + "}\nstorage: {max: 12MiB, " +
		bucketPlace(bucket.URL, storetest.Key, storetest.Secret) + "}"
	c := withColdPlace(t, StartCold(t, usualColdPace(), "--peers", "1", "--config",
		settingsFile(t, settings)))
	c.user.env = append(c.user.env, "AWS_ENDPOINT_URL="+bucket.URL,
		"AWS_ACCESS_KEY_ID="+storetest.Key, "AWS_SECRET_ACCESS_KEY="+storetest.Secret)
	p, page := c.Peers[0], docs.ReadPage(t, "docs/operate/cold.md")
	local := strings.NewReplacer("sudo ", "", "BUCKET/PREFIX", storetest.Bucket+"/cold")
	follow := func(command, suffix string) {
		t.Helper()
		step := docs.Step{Block: local.Replace(page.Take(command)) + suffix}
		followStep(t, c.user.dir, c.user.env, step)
	}
	startEmpty := func() {
		c.Stop(p)
		c.Wipe(p)
		changeSettings(t, p, func(s map[string]any) {
			s["storage"] = map[string]any{"max": StorageMax}
			set(s, "cluster", "peers", nil)
		})
		c.rejoin(p)
	}

	c.coldOf(p, isUploading)
	content := testkit.RandomBytes(coldSize)
	cid := c.addOnOne(content)
	p.mustAdd(t, testkit.RandomBytes(4<<20), "") // fills the last pack of the content
	c.awaitCold(p, "its uploads end", func(v api.ColdVitals) bool {
		return v.Waiting == 0 && v.Bytes > coldSize+2<<20
	})
	expectContent := func() {
		t.Helper()
		Eventually(t, coldWait, func() error { return p.readsAlone(cid, content) })
	}

	c.Stop(p)
	page.Skip("it needs the AWS command line", "sudo aws s3 sync")
	dir := copyOfPlace(t, bucket)
	changeSettings(t, p, func(s map[string]any) {
		s["storage"] = map[string]any{"max": "12MiB", "cold": dir}
	})
	c.RestartReady(p)
	expectContent()

	follow("underlay backup", "")
	startEmpty()
	follow("restore --take-over", "")
	expectContent()

	startEmpty()
	testkit.WriteFile(t, filepath.Join(c.user.dir, "cids.txt"), cid+"\n")
	follow("pin add -", "")
	follow("adopt s3://", " || true") // the second file has no pin
	follow("adopt cids.txt", "")
	expectContent()
}

// copyOfPlace copies all stores in a bucket to a new directory.
func copyOfPlace(t *testing.T, bucket *storetest.Store) string {
	t.Helper()
	dir, files := t.TempDir(), make(map[string]string)
	for _, key := range bucket.List(coldPrefix) {
		data, _ := bucket.Get(key)
		files[strings.TrimPrefix(key, coldPrefix)] = string(data)
	}
	testkit.WriteTree(t, dir, files)
	return dir
}
