package itest

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/testkit"
)

// TestFullPeer fills the storage of one peer with pins. The peer refuses all kinds of writes with
// the reason, and still serves content, missing blocks included. After unpins it
// fetches the missing pins by itself.
func TestFullPeer(t *testing.T) {
	t.Parallel()
	c := Start(t)
	small := c.Peers[2]
	c.Stop(small)
	scale := testkit.Scaled(1, 2)
	small.env = append(small.env, fmt.Sprintf("UNDERLAY_STORAGE_MAX=%dMB", 50*scale))
	c.RestartReady(small)
	files := make(map[string][]byte)
	var order []string
	for n := range 20 {
		content := testkit.Noise(uint64(700+n), scale*4<<20)
		cid := c.Peers[0].mustAdd(t, content, "cid-version=1")
		files[cid], order = content, append(order, cid)
	}
	Eventually(t, 30*time.Second, func() error {
		// Larger than the space that a refused pin leaves free.
		_, err := small.Add(testkit.Noise(1, (scale*4+1)<<20), "pin=false")
		return asRefusal(err)
	})
	// Small writes would still fit into that space, each in the place of an earlier unpinned one.
	c.Stop(small)
	small.env = append(small.env, fmt.Sprintf("UNDERLAY_STORAGE_MAX=%dMB", 35*scale))
	c.RestartReady(small)
	small.refusesWrites(t)
	for cid, content := range files {
		if got, err := small.Fetch("/ipfs/" + cid); err != nil || !bytes.Equal(got, content) {
			t.Errorf("gateway of the full peer: %d bytes of %d, %v", len(got), len(content), err)
		}
	}
	last := order[len(order)-1]
	c.readsThrough(t, small, last, files[last])
	// The peer has no space for this change, and must still free the blocks of removed pins.
	c.must(c.Peers[0].RPC("files/cp", "/ipfs/"+last, "/last"))
	if got, err := small.ReadFile("/last"); err != nil || got != string(files[last]) {
		t.Errorf("files/read on the full peer: %d bytes of %d, %v", len(got), len(files[last]), err)
	}
	small.refusesWrites(t)
	for _, cid := range order[:14] {
		c.must(c.Peers[1].RPC("pin/rm", cid))
		delete(files, cid)
	}
	Eventually(t, 4*time.Minute, func() error { // the peer retries with growing pauses
		for cid, content := range files {
			if got, err := small.NodeRPC("cat", cid, "offline=true"); err != nil || got != string(content) {
				return fmt.Errorf("%s on the peer that was full: %d bytes of %d: %v", cid, len(got),
					len(content), err)
			}
		}
		_, err := small.Add([]byte("there is room again"), "cid-version=1")
		return cmp.Or(err, c.checkFilesHeld())
	})
}

// TestFullCluster fills the storage of all peers. A write to the files is refused and leaves
// nothing.
func TestFullCluster(t *testing.T) {
	t.Parallel()
	alone := Start(t, "--peers=1", "--config", settingsFile(t, "storage: {max: 40MB}\n")).Peers[0]
	var err error
	for n := uint64(0); n < 10 && err == nil; n++ {
		_, err = alone.Add(testkit.Noise(n, 8<<20), "cid-version=1")
	}
	if err := asRefusal(err); err != nil {
		t.Error(err)
	}
	if err := asRefusal(alone.restAdd("cid-version=1", testkit.Noise(50, 12<<20))); err != nil {
		t.Errorf("POST /add to a full peer: %v", err)
	}
	_, err = alone.Upload("files/write?arg=/new&create=true", testkit.Noise(100, 12<<20))
	if err := asRefusal(err); err != nil {
		t.Error(err)
	}
	if stat, err := alone.RPC("files/stat", "/new"); err == nil {
		t.Errorf("files/stat after a refused write: %s, want no file", stat)
	}
	if _, err := alone.Upload("files/write?arg=/small&create=true", []byte("small")); err != nil {
		t.Errorf("small write after a refused one: %v", err)
	}
}

// Files can be removed while all peers are beyond their limit, although that stores a directory.
func TestFilesFillTheCluster(t *testing.T) {
	t.Parallel()
	c := Start(t)
	for n := range uint64(3) {
		c.must(c.Peers[n].Upload(fmt.Sprintf("files/write?arg=/d/%d&create=true&parents=true", n),
			testkit.Noise(n, 8<<20)))
	}
	Eventually(t, time.Minute, c.checkFilesHeld)
	for _, p := range c.Peers {
		c.Stop(p)
		p.env = append(p.env, "UNDERLAY_STORAGE_MAX=20MB")
	}
	c.RestartReady(c.Peers...)
	began := time.Now()
	_, err := c.Peers[0].Upload("files/write?arg=/new&create=true", testkit.Noise(9, 1<<20))
	if err := asRefusal(err); err != nil || time.Since(began) > TimeLimit(15*time.Second) {
		t.Errorf("write after %s: %v", time.Since(began), err)
	}
	for _, name := range []string{"/d/0", "/d/1"} {
		c.must(c.Peers[1].RPC("files/rm", name))
	}
	Eventually(t, 2*time.Minute, func() error {
		_, err := c.Peers[2].Upload("files/write?arg=/new&create=true", testkit.Noise(9, 1<<20))
		return err
	})
}

// Blocks that a full peer has refused are not damaged.
func TestRefusedBlocksAreNotMissing(t *testing.T) {
	t.Parallel()
	c := Start(t)
	large := c.Peers[0].mustAdd(t, testkit.Noise(1, 8<<20), "")
	Eventually(t, time.Minute, func() error { return c.Peers[0].PinnedOn(large, len(c.Peers)) })
	leader := c.Leader()
	full, away := c.Others(leader)[0], c.Others(leader)[1]
	c.Stop(full)
	full.env = append(full.env, "UNDERLAY_STORAGE_MAX=1MB")
	c.RestartReady(full)
	c.Stop(away)
	_, err := leader.Upload("files/write?arg=/new&create=true", testkit.Noise(2, 600<<10))
	if err == nil || !strings.Contains(err.Error(), "room") {
		t.Errorf("write with one peer full and one away: %v, want the reason", err)
	}
	metrics, err := full.Do(http.MethodGet, full.API+"/metrics")
	if err != nil || !bytes.Contains(metrics, []byte("\nunderlay_blocks_missing 0\n")) {
		t.Errorf("the full peer counts missing blocks: %v", err)
	}
}

// readsThrough checks that a peer serves pinned content by RPC and as an S3 object.
func (c *Cluster) readsThrough(t *testing.T, p *Peer, cid string, content []byte) {
	t.Helper()
	if got, err := p.RPC("cat", cid); err != nil || got != string(content) {
		t.Errorf("cat on %s: %d bytes of %d, %v", p.Name, len(got), len(content), err)
	}
	for _, command := range []string{"dag/stat", "dag/export", "get", "ls", "refs"} {
		if _, err := p.RPC(command, cid); err != nil {
			t.Errorf("%s on %s: %v", command, p.Name, err)
		}
	}
	rest, err := client.New(client.Options{URL: c.Peers[0].API})
	c.must(nil, err)
	defer rest.Close()
	key, err := rest.CreateS3Key(t.Context(),
		api.S3KeyRequest{GrantRequest: api.GrantRequest{Kind: api.OnIPFS}})
	c.must(nil, err)
	at := func(p *Peer) *s3.Client { return s3Client(p.S3, key) }
	name := new("object")
	c.must(at(c.Peers[0]).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: name}))
	c.must(at(c.Peers[0]).PutObject(t.Context(), &s3.PutObjectInput{Bucket: name, Key: name,
		Body: bytes.NewReader(content)}))
	object, err := at(p).GetObject(t.Context(), &s3.GetObjectInput{Bucket: name, Key: name})
	c.must(nil, err)
	defer object.Body.Close()
	if got, err := io.ReadAll(object.Body); err != nil || !bytes.Equal(got, content) {
		t.Errorf("S3 on %s: %d bytes of %d, %v", p.Name, len(got), len(content), err)
	}
}

// refusesWrites repeats each kind of write until it fails, and checks the error.
func (p *Peer) refusesWrites(t *testing.T) {
	t.Helper()
	for _, command := range []string{"add?pin=false", "dag/import?pin-roots=false", "block/put",
		"dag/put?input-codec=raw&store-codec=raw"} {
		var err error
		for n := uint64(0); n < 40 && err == nil; n++ {
			body := testkit.Noise(1000+n, 1<<20)
			if strings.HasPrefix(command, "dag/import") {
				body = dagShape{seed: n, roots: 1, branches: 1, leaves: 10, size: 100_000}.mustCAR(t)
			}
			_, err = p.Upload(command, body)
		}
		if err := asRefusal(err); err != nil {
			t.Errorf("%s to a full peer: %v", command, err)
		}
	}
}

// asRefusal returns nil if err is the error of a full peer: status 507 with the reason.
func asRefusal(err error) error {
	if status, _ := asStatus(err); status != http.StatusInsufficientStorage ||
		!strings.Contains(err.Error(), "room") {
		return fmt.Errorf("%v, want status 507 and the reason", err)
	}
	return nil
}
