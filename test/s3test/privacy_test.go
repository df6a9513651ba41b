package s3test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// TestPrivacy shares a cluster whose pins have two holders, so that some requests find no local
// copy.
func TestPrivacy(t *testing.T) {
	t.Parallel()
	c := start(t, "cluster: {replication_min: 2, replication_max: 2}\n"+
		"gateway: {public_url: 'https://gw.example.org'}\n"+
		"s3: {buckets: ''}\n"+ // the default
		"log: {levels: {underlay/requests: debug}}")
	u := c.newUser(t, "--for=owner", "--on-ipfs")
	kept, all := storeMarked(t, c, u)
	t.Run("doors", func(t *testing.T) { accessRoutes(t, c, u, all) })
	t.Run("doors of S3", func(t *testing.T) { s3Routes(t, c, u, kept[0]) })
	t.Run("elsewhere", func(t *testing.T) { elsewhere(t, c, u, kept) })
	t.Run("change of the kind", func(t *testing.T) { changeKind(t, c, u) })
	t.Run("form", func(t *testing.T) { goPrivateInConsole(t, c, u) })
	t.Run("console", func(t *testing.T) { consoleOfOthers(t, c, kept[0]) })
}

func expectMarked(t *testing.T, u user, all []markedObject) {
	t.Helper()
	for _, m := range all {
		same(t, m.key, must(u.get(t, &m.bucket, m.key))(t), m.content)
		head := must(u.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: &m.bucket, Key: &m.key}))(t)
		if head.ServerSideEncryption != "AES256" || head.Metadata["cid"] != "" {
			t.Errorf("%.30s is not private: %q", m.key, head.Metadata)
		}
	}
}

func startWithSecret(t *testing.T, secret, peers string) *cluster {
	dir := t.TempDir()
	testkit.WriteFile(t, filepath.Join(dir, "secret"), secret)
	return start(t, "", "--peers", peers, "--dir", dir)
}

// elsewhere takes a backup and an export after a new secret. Only a cluster with that secret can
// use them, and not one with the secret from the time of the uploads.
func elsewhere(t *testing.T, c *cluster, u user, kept []markedObject) {
	dir, secret := t.TempDir(), strings.Repeat("5e", 32)
	file, backup, export := dir+"/secret", dir+"/backup", dir+"/export"
	testkit.WriteFile(t, file, secret)
	c.underlay(t, "secret", "rotate", "--file="+file)
	later := newMarked("vault", "later-3c07d9f12", 1)
	later.put(t, u, "")
	kept = append(kept, later)
	expectMarked(t, u, kept)
	c.underlay(t, "backup", "--state-only", backup)
	contains(t, c.underlay(t, "export", export), "private objects stay encrypted (6)",
		"earlier versions and parts of private objects")

	thief := startWithSecret(t, string(must(os.ReadFile(filepath.Join(c.Dir, "secret")))(t)), "1")
	for _, args := range [][]string{{"restore", backup}, {"adopt", export}} {
		args = append(args, "--api", thief.Peers[0].API)
		refused(run(t, nil, itest.Underlay(t), args...))(t, "another")
	}
	refused(thief.api.Bucket(t.Context(), "vault"))(t, "no such bucket")

	heir := startWithSecret(t, secret, "2")
	heir.underlay(t, "adopt", export)
	expectMarked(t, heir.newUser(t), kept)
	heir.underlay(t, "adopt", export)
	same(t, "the kind", must(heir.api.Bucket(t.Context(), "vault"))(t).Kind, "private")

	// The restore has no blocks. It finds them, because the adoption has kept their CIDs.
	heir.underlay(t, "restore", "--force", backup)
	expectMarked(t, heir.newUser(t, "--for=heir", "--scope=admin"), kept)
}

// changeKind makes a bucket private while its leader dies, and puts it back on IPFS.
func changeKind(t *testing.T, c *cluster, u user) {
	b, content, cids := u.makeBucket(t, "changing"), make(map[string][]byte), make(map[string]string)
	for i := range 40 {
		key := fmt.Sprint("object ", i)
		content[key] = testkit.RandomBytes(i * i * 500)
		must(u.put(t, b, key, content[key]))(t)
		cids[key] = u.cid(t, b, key)
	}
	expect := func(cids map[string]string) {
		t.Helper()
		for key, want := range content {
			same(t, key, must(u.get(t, b, key))(t), want)
			same(t, "the CID of "+key, u.cid(t, b, key), cids[key])
		}
	}
	refused(u.makePrivate(t, b))(t, "underlay s3 private")
	refused(c.api.SetBucketKind(t.Context(), *b, "private"))(t, "underlay s3 private")
	last := cids["object 39"]

	earlier := filepath.Join(t.TempDir(), "backup")
	c.underlay(t, "backup", "--state-only", earlier)
	contains(t, c.underlay(t, "s3", "private", "--wait=false", *b), "cannot recall")
	leader := must(c.api.Overview(t.Context()))(t).Leader
	itest.Eventually(t, time.Minute, func() error {
		if _, err := c.Peers[0].Allocation(cids["object 1"]); err == nil {
			return errors.New("the first object is still on IPFS")
		}
		return nil
	})
	for _, p := range c.Peers {
		if p.ID == leader {
			c.Kill(p)
			c.Restart(p)
		}
	}
	c.AwaitReady(c.Peers...)
	c.awaitBucket(t, *b, func(b api.Bucket) bool { return b.Changing == nil })
	expect(nil)
	remindsOfOldBlocks(t, c)
	refused(run(t, nil, itest.Underlay(t), "restore", "--force", earlier, "--api",
		c.Peers[0].API))(t, "before the bucket changing became private")
	refused(c.api.SnapshotBucket(t.Context(), *b))(t, "needs a bucket on IPFS")

	refused(run(t, nil, itest.Underlay(t), "s3", "on-ipfs", *b, "--api", c.Peers[0].API))(t, "--yes")
	contains(t, c.underlay(t, "s3", "on-ipfs", "--yes", *b), "changing is on IPFS")
	expect(cids)
	if got := must(c.Peers[1].Fetch("/ipfs/" + last))(t); !bytes.Equal(got, content["object 39"]) {
		t.Error("the gateway has other content")
	}

	contains(t, c.underlay(t, "s3", "private", *b), "changing is private")
	for _, p := range c.Peers {
		r := newRequest(t, p.Gateway, "GET /ipfs/"+last, "", "Cache-Control: only-if-cached")
		status(t, "the old CID on "+p.Name, exchange(t, r), "412")
	}
}

// goPrivateInConsole checks that the console creates private buckets, and that its form collects.
func goPrivateInConsole(t *testing.T, c *cluster, u user) {
	post := func(path, body string) {
		got := exchange(t, newRequest(t, c.Peers[0].API, "POST "+path, body,
			"Content-Type: application/x-www-form-urlencoded"))
		if got[0] > '3' {
			t.Fatalf("POST %s: got %.500s", path, got)
		}
	}
	post("/ui/buckets", "name=by-default")
	same(t, "the default kind", must(c.api.Bucket(t.Context(), "by-default"))(t).Kind, "private")

	b := u.makeBucket(t, "by-form")
	must(u.put(t, b, "a", []byte("public until the form is sent")))(t)
	old := u.cid(t, b, "a")
	post("/ui/buckets/by-form", "do=private")
	c.awaitBucket(t, *b, func(b api.Bucket) bool { return b.Changing == nil && !b.Uncollected })
	for _, p := range c.Peers {
		r := newRequest(t, p.Gateway, "GET /ipfs/"+old, "", "Cache-Control: only-if-cached")
		status(t, "the old CID on "+p.Name, exchange(t, r), "412")
	}
}

func (c *cluster) awaitBucket(t *testing.T, name string, done func(api.Bucket) bool) {
	t.Helper()
	itest.Eventually(t, time.Minute, func() error {
		b, err := c.api.Bucket(t.Context(), name)
		if err == nil && !done(b) {
			err = fmt.Errorf("got the bucket %+v", b)
		}
		return err
	})
}

// remindsOfOldBlocks checks that only a collection on all peers ends the reminder.
func remindsOfOldBlocks(t *testing.T, c *cluster) {
	const reminder = "have become private: changing"
	down := c.Peers[2]
	c.Stop(down)
	c.AwaitReady(c.Peers[:2]...)
	refused(run(t, nil, itest.Underlay(t), "s3", "private", "changing", "--api",
		c.Peers[0].API))(t, down.Name)
	contains(t, c.underlay(t, "s3", "ls"), "private!", reminder)
	status, _ := run(t, nil, itest.Underlay(t), "status", "--api", c.Peers[0].API)
	contains(t, status, reminder)
	c.RestartReady(down)
	c.underlay(t, "gc")
	if out := c.underlay(t, "s3", "ls"); strings.Contains(out, reminder) {
		t.Errorf("got %s after a collection on all peers", out)
	}
}
