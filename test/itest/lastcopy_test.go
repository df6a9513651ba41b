package itest

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// rot damages some stored bytes on a peer, which does not notice that until it reads them.
func (c *Cluster) rot(p *Peer, part []byte) {
	c.t.Helper()
	Eventually(c.t, time.Minute, func() error {
		packs, _ := filepath.Glob(filepath.Join(p.dir, "data", "ipfs", "packs", "*.car"))
		err := fmt.Errorf("%s does not have the bytes", p.Name)
		for _, pack := range packs {
			raw, _ := os.ReadFile(pack) // a collection may have removed it
			if at := bytes.Index(raw, part); at >= 0 {
				err = flipBit(pack, int64(at), 1)
			}
		}
		return err
	})
}

// twoBlocks is a size at which content has several leaves, whichever API stores it.
const twoBlocks = 1100 << 10

// rotBoth damages another block of a pin on each of two peers, because either may stay its holder.
func (c *Cluster) rotBoth(cid string, content []byte) {
	c.t.Helper()
	Eventually(c.t, time.Minute, func() error { return c.Peers[0].PinnedOn(cid, 2) })
	c.rot(c.Peers[0], content[:64])
	c.rot(c.Peers[1], content[len(content)-64:])
}

// awaitLastCopy waits until one of two peers has given up its copy, and checks the other one.
func (c *Cluster) awaitLastCopy(way, cid string, content []byte) {
	c.t.Helper()
	var last *Peer
	Eventually(c.t, 2*time.Minute, func() error {
		err := errors.Join(c.Peers[0].collect(), c.Peers[1].collect())
		for i, p := range c.Peers {
			if _, gone := p.NodeRPC("block/stat", cid, "offline=true"); gone != nil {
				last = c.Peers[1-i]
				return err
			}
		}
		return fmt.Errorf("%s: both peers still have a copy", way)
	})
	if got, err := last.NodeRPC("cat", cid, "offline=true"); got != string(content) {
		c.t.Fatalf("%s: the last copy has %d of %d bytes: %v", way, len(got), len(content), err)
	}
}

// Whichever way leaves one copy, that copy is read and repaired before the other one goes.
func TestLastHolderReadsItsCopy(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "2")
	p := c.Peers[0]
	u, key := c.asAdmin()
	add := func(content []byte) string { return c.add(p, content, "cid-version=1") }
	put := func(content []byte) string {
		client := s3Client(p.S3, key)
		c.must(client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("photos")}))
		c.putObject(client, "photos", "one", string(content))
		pins, err := p.Allocations()
		for cid := range pins {
			if got, _ := p.RPC("cat", cid); got == string(content) {
				return cid
			}
		}
		t.Fatalf("no pin has the object: %v", err)
		return ""
	}
	publish := func(content []byte) string {
		cid := p.mustAdd(t, content, "pin=false&cid-version=1")
		c.changeName(p, "site", api.NameRequest{Cid: cid})
		return cid
	}
	for i, way := range []struct {
		name  string
		store func([]byte) string
		lower func(cid string)
	}{
		{"REST", add, func(cid string) { c.must(p.Do(http.MethodPost, "/pins/"+cid+"?replication=1")) }},
		{"pin add", add, func(cid string) { u.must("pin", "add", "--copies", "1", cid) }},
		{"a bucket", put, func(string) { u.must("copies", "1", "--bucket", "photos") }},
		{"a name", publish, func(string) { u.must("copies", "1", "--name", "site") }},
		{"the default", add, func(string) { u.must("copies", "1") }},
	} {
		content := testkit.Noise(uint64(13900+i), twoBlocks)
		cid := way.store(content)
		c.rotBoth(cid, content)
		way.lower(cid)
		c.awaitLastCopy(way.name, cid, content)
	}
	u.must("copies", "all")
	c.shrinksToAnIntactCopy(u, p, c.Peers[1])
}

// shrinksToAnIntactCopy removes one of two peers, while the other has a damaged pin and file.
func (c *Cluster) shrinksToAnIntactCopy(u *commandLine, stays, leaves *Peer) {
	pinned, file := testkit.Noise(13910, twoBlocks), testkit.Noise(13911, twoBlocks)
	cid := c.add(stays, pinned, "cid-version=1")
	c.must(nil, stays.WriteFile("/file", file))
	Eventually(c.t, time.Minute, func() error { return stays.PinnedOn(cid, 2) })
	c.rot(stays, pinned[:64])
	c.rot(stays, file[:64])
	// The damage marks the files as incomplete, which may outlast their repair for a moment.
	Eventually(c.t, 2*time.Minute, func() error {
		out := u.run("", "peers", "rm", leaves.Name)
		if out.code != 0 && !strings.Contains(out.stderr, "a copy of the cluster's files") {
			c.t.Fatalf("peers rm: %+v", out)
		} else if out.code != 0 {
			return errors.New(out.stderr)
		}
		return nil
	})
	c.KillAll(leaves)
	got, err := stays.NodeRPC("cat", cid, "offline=true")
	gotFile, fileErr := stays.ReadFile("/file")
	if got != string(pinned) || gotFile != string(file) {
		c.t.Errorf("the removal has left a damaged copy: %v", errors.Join(err, fileErr))
	}
}

// A holder of the previous release cannot read its copy, so the other one stays until its upgrade.
func TestLastHolderOfThePreviousRelease(t *testing.T) {
	t.Parallel()
	c, old, upgraded := foundMixed(t, 0)
	c.learnIDs()
	_, err := upgraded.Do(http.MethodDelete, "/peers/"+upgraded.ID)
	c.must(nil, contains(fmt.Sprint(err), "must be upgraded"))

	content := testkit.Noise(13912, twoBlocks)
	cid := c.add(upgraded, content, "cid-version=1")
	c.rotBoth(cid, content)
	c.must(upgraded.Do(http.MethodPost, "/pins/"+cid+"?replication=1&user-allocations="+old.ID))
	Eventually(t, time.Minute, func() error { return upgraded.PinnedOn(cid, 1) })
	c.must(nil, upgraded.collect())
	c.must(upgraded.NodeRPC("block/stat", cid, "offline=true"))
	c.switchTo(old, "")
	c.awaitLastCopy("after the upgrade", cid, content)
}

// refusesStoppedHolder checks that only force removes a stopped peer with the last copy of a pin.
func (c *Cluster) refusesStoppedHolder(asked, holder *Peer, cid string) {
	c.t.Helper()
	c.Stop(holder)
	Eventually(c.t, time.Minute, func() error {
		_, err := asked.Do(http.MethodDelete, "/peers/"+holder.ID)
		if !isStatus(err, http.StatusConflict) {
			c.t.Fatalf("the removal of the stopped holder of %s: %v, want a 409", cid, err)
		}
		return errors.Join(contains(err.Error(), "may have the last copy"), contains(err.Error(), cid))
	})
	out := c.shell().run("", "--api", asked.API, "peers", "rm", holder.Name)
	if out.code == 0 || !strings.Contains(out.stderr, "--force") {
		c.t.Fatalf("peers rm of the stopped holder: %+v", out)
	}
	c.RestartReady(holder)
}
