package itest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// TestColdFeatures gives each feature a new file that fits on no disk, so that no cache has it.
func TestColdFeatures(t *testing.T) {
	t.Parallel()
	needFaultMode(t)
	c := startColdIn(t, usualColdPace(), storetest.Start(t, storetest.AWS()))
	for _, row := range []struct {
		name string
		use  func(c *coldCluster, cid string, content []byte)
	}{
		{"gateway", (*coldCluster).servesCold},
		{"kubo's commands", (*coldCluster).runsCommands},
		{"Bitswap", (*coldCluster).servesBitswap},
		{"S3", (*coldCluster).storesObjects},
		{"takedown", (*coldCluster).takesDown},
		{"mirror", (*coldCluster).isMirrored},
		{"backup and restore", (*coldCluster).isRestored},
		{"drain", (*coldCluster).drains},
	} {
		t.Run(row.name, func(sub *testing.T) {
			c.t, c.Cluster.t, c.user.t = sub, sub, sub
			defer func() { c.t, c.Cluster.t, c.user.t = t, t, t }()
			clear(c.content)
			cid := c.fill(c.Peers[:2]...)
			row.use(c, cid, c.content[cid])
		})
	}
}

func (c *coldCluster) servesCold(cid string, content []byte) {
	p := c.Peers[0]
	part := [2]int{1_000_000, 1_700_000}
	if got, err := p.fetchPart(cid, part, len(content)); err != nil ||
		got != string(content[part[0]:part[1]]) {
		c.t.Errorf("a range: got %d bytes, %v", len(got), err)
	}
	for _, format := range []string{"car", "tar"} {
		got, err := p.Fetch("/ipfs/" + cid + "?format=" + format)
		if err != nil || len(got) < len(content) || !bytes.Contains(got, content[3<<20:][:1000]) {
			c.t.Errorf("%s: got %d bytes, %v", format, len(got), err)
		}
	}
	c.expectServed(cid, c.Peers...)
}

func (c *coldCluster) runsCommands(cid string, content []byte) {
	ipfs := func(p *Peer, args ...string) string {
		return IPFS(c.t, append([]string{"--api", Multiaddr(p.API)}, args...)...)
	}
	for _, p := range []*Peer{c.Peers[0], c.Peers[2]} {
		file := filepath.Join(c.t.TempDir(), "file")
		ipfs(p, "get", "--output", file, cid)
		if got, err := p.RPC("cat", cid); err != nil || got != string(content) ||
			!bytes.Equal(testkit.ReadFile(c.t, file), content) {
			c.t.Errorf("cat or get through %s gives other bytes: %v", p.Name, err)
		}
		leaf := strings.Fields(ipfs(p, "refs", cid))[0]
		if !strings.Contains(ipfs(p, "block", "get", leaf), string(content[1000:2000])) ||
			len(ipfs(p, "dag", "export", cid)) < len(content) {
			c.t.Errorf("block get or dag export through %s gives other bytes", p.Name)
		}
		ipfs(p, "dag", "stat", "--progress=false", cid)
	}
	p := c.Peers[0]
	ipfs(p, "files", "cp", "/ipfs/"+cid, "/cold")
	if got, err := c.Peers[2].ReadFile("/cold"); err != nil || got != string(content) {
		c.t.Errorf("files read: got %d bytes, %v", len(got), err)
	}
	ipfs(p, "files", "rm", "/cold")
	if again := p.mustAdd(c.t, content, ""); again != cid {
		c.t.Errorf("the same file is now %s, want %s", again, cid)
	}
	ipfs(p, "pin", "verify")
	ipfs(p, "repo", "gc")
	c.must(p.NodeRPC("repo/verify"))
	c.user.must("verify", "--cold")
	c.expectWhole()
}

func (c *coldCluster) servesBitswap(cid string, content []byte) {
	file := filepath.Join(c.t.TempDir(), "file")
	startKuboAt(c.t, c.Peers[0]).run("get", "--timeout=2m", "--output", file, cid)
	if !bytes.Equal(testkit.ReadFile(c.t, file), content) {
		c.t.Error("kubo got other bytes")
	}
}

func (c *coldCluster) storesObjects(_ string, _ []byte) {
	var key api.S3Key
	c.Peers[0].postFor(c.t, "/access/s3keys", `{"scopes": ["admin"], "kind": "on-ipfs"}`, &key)
	ctx, client := c.t.Context(), s3Client(c.Peers[0].S3, key)
	objects := make(map[[2]string][]byte)
	for _, bucket := range []string{"on-ipfs", "private"} {
		c.must(client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket}))
		c.user.must("s3", bucket, bucket)
		whole, inParts := testkit.RandomBytes(coldSize), testkit.RandomBytes(coldSize)
		objects[[2]string{bucket, "whole"}], objects[[2]string{bucket, "parts"}] = whole, inParts
		c.must(client.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: new("whole"),
			Body: bytes.NewReader(whole)}))
		c.putInParts(client, bucket, "parts", inParts)
	}
	for name, want := range objects {
		for _, p := range c.Peers {
			object, err := s3Client(p.S3, key).GetObject(ctx,
				&s3.GetObjectInput{Bucket: &name[0], Key: &name[1]})
			testkit.Must(c.t, err)
			got, err := io.ReadAll(object.Body)
			object.Body.Close()
			if err != nil || !bytes.Equal(got, want) {
				c.t.Errorf("%s through %s: got %d bytes, %v", name, p.Name, len(got), err)
			}
		}
	}
	for _, key := range packsOf(c.bucket, "") {
		pack, _ := c.bucket.Get(key)
		if bytes.Contains(pack, objects[[2]string{"private", "whole"}][1000:1100]) {
			c.t.Errorf("%s has the plaintext of a private object", key)
		}
	}
}

func (c *coldCluster) putInParts(client *s3.Client, bucket, key string, content []byte) {
	ctx := c.t.Context()
	upload, err := client.CreateMultipartUpload(ctx,
		&s3.CreateMultipartUploadInput{Bucket: &bucket, Key: &key})
	testkit.Must(c.t, err)
	var done types.CompletedMultipartUpload
	for data := range slices.Chunk(content, 5<<20) {
		number := new(int32(len(done.Parts) + 1))
		part, err := client.UploadPart(ctx, &s3.UploadPartInput{Bucket: &bucket, Key: &key,
			UploadId: upload.UploadId, PartNumber: number, Body: bytes.NewReader(data)})
		testkit.Must(c.t, err)
		done.Parts = append(done.Parts, types.CompletedPart{PartNumber: number, ETag: part.ETag})
	}
	c.must(client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: &bucket,
		Key: &key, UploadId: upload.UploadId, MultipartUpload: &done}))
}

// takesDown checks that no peer has the blocks after a collection, although the bucket has, and a
// visitor has put some into the cache.
func (c *coldCluster) takesDown(cid string, content []byte) {
	p := c.Peers[0]
	refs, err := p.RPC("refs", cid)
	testkit.Must(c.t, err)
	var leaf struct{ Ref string }
	testkit.Must(c.t, json.NewDecoder(strings.NewReader(refs)).Decode(&leaf))
	c.must(p.fetchPart(cid, [2]int{0, 1 << 20}, len(content)))
	c.user.must("deny", "add", cid)
	for _, p := range c.Peers {
		if _, err := p.Fetch("/ipfs/" + cid); !isStatus(err, http.StatusGone) {
			c.t.Errorf("denied content through %s: got %v, want 410", p.Name, err)
		}
	}
	c.discard(cid, c.Peers...)
	for _, p := range c.Peers {
		if _, err := p.NodeRPC("block/get", leaf.Ref, "offline=true"); err == nil {
			c.t.Errorf("%s still reads a collected block", p.Name)
		}
	}
}

// isMirrored lets another cluster with cold packs mirror the file.
func (c *coldCluster) isMirrored(cid string, content []byte) {
	mirror := withColdPlace(c.t, StartCold(c.t, usualColdPace(), "--peers", "1", "--config",
		settingsFile(c.t, fmt.Sprintf("storage: {max: %dB, cold: %s}\nfetch: {gateways: [%s]}",
			coldDisk, c.t.TempDir(), c.Peers[0].Gateway))))
	mirror.awaitWell()
	mirror.user.says("mirror "+cid+" --name archive --max 1GB", "archive is complete")
	testkit.Must(c.t, mirror.Peers[0].readsAlone(cid, content))
}

// isRestored saves the cluster, and restores the file in a new one with the same small disks.
func (c *coldCluster) isRestored(cid string, content []byte) {
	saved, p := c.t.TempDir(), c.Peers[0]
	c.Stop(p)
	changeSettings(c.t, p, func(s map[string]any) { set(s, "backup", "to", saved) })
	c.RestartReady(p)
	c.user.must("backup")
	c.user.says("backup ls", "complete")
	c.Stop(p)
	changeSettings(c.t, p, func(s map[string]any) { delete(s, "backup") })
	c.RestartReady(p)

	fresh := startCold(c.t, usualColdPace(), "cold: "+c.t.TempDir())
	fresh.awaitWell()
	fresh.user.must("restore", saved+"/", "--pins-only", "--wait")
	fresh.content[cid] = content
	fresh.expectWhole()
}

func (c *coldCluster) drains(cid string, content []byte) {
	c.user.must("peers", "drain", c.Peers[1].Name)
	testkit.Must(c.t, c.Peers[2].readsAlone(cid, content))
	c.Stop(c.Peers[1])
	c.expectServed(cid, c.running()...)
}
