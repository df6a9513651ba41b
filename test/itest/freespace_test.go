package itest

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/testkit"
)

// startSharing starts peers that keep two copies of each pin.
func startSharing(t *testing.T, peers int) *Cluster {
	t.Helper()
	c := Start(t, "--peers", fmt.Sprint(peers), "--config", settingsFile(t,
		"cluster: {replication_min: 2, replication_max: 2}\n"))
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error { return p.knowsFreeSpace(peers, 0) })
	}
	return c
}

// awaitSizes waits until all peers know that no member has more free space than it is given, in
// bytes.
func (c *Cluster) awaitSizes(t *testing.T, sizes map[*Peer]int) {
	t.Helper()
	for p, size := range sizes {
		limitStorage(t, fmt.Sprint(size, "B"), p)
	}
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error {
			free, err := p.freeSpace()
			for member, size := range sizes {
				if err == nil && free[member.ID] > size {
					err = fmt.Errorf("%s gives %s a room of %d", p.Name, member.Name, free[member.ID])
				}
			}
			return err
		})
	}
}

// freeSpace returns the free space of each member by its ID, as far as the peer knows.
func (p *Peer) freeSpace() (map[string]int, error) {
	var metrics []struct {
		Peer  string
		Value int `json:",string"`
	}
	if err := p.get("/monitor/metrics/freespace", &metrics); err != nil {
		return nil, err
	}
	free := make(map[string]int)
	for _, m := range metrics {
		free[m.Peer] = m.Value
	}
	return free, nil
}

// Every API takes content through a peer that is full, or whose whole disk is smaller than the
// content. Only the files, which are on every peer, need space on the leader.
func TestAnyPeerTakesUploads(t *testing.T) {
	t.Parallel()
	c := startSharing(t, 3)
	leader := c.Leader()
	r := spillRig{c: c, tight: c.Others(leader)[0], spacious: leader}
	leader.postFor(t, leader.REST+string(client.S3Keys), `{"kind": "on-ipfs"}`, &r.key)
	c.must(s3Client(leader.S3, r.key).CreateBucket(t.Context(),
		&s3.CreateBucketInput{Bucket: new(spillBucket)}))
	seed := uint64(4600)
	for _, state := range []struct {
		name string
		size int
	}{{"small", 600 << 10}, {"full", 1}} {
		c.awaitSizes(t, map[*Peer]int{r.tight: state.size})
		for _, route := range spillRoutes() {
			seed++
			t.Run(state.name+"/"+route.name, func(t *testing.T) {
				r.t, r.name = t, fmt.Sprint("door", seed)
				r.check(route, testkit.Noise(seed, 900<<10))
			})
		}
	}
	c.must(r.tight.Do(http.MethodGet, r.tight.API+"/readyz"))
	t.Run("quota", func(t *testing.T) { c.checkQuotaThrough(t, r.tight) })
	t.Run("files", func(t *testing.T) { c.checkFilesThrough(t, r.tight, leader) })
}

// check pins content through a route, and reads it through the same peer.
func (r spillRig) check(route spillRoute, content []byte) {
	cid, err := route.pin(r, content)
	if err != nil {
		r.t.Fatal(err)
	}
	r.c.Acked(cid)
	Eventually(r.t, time.Minute, func() error { return r.tight.PinnedOn(cid, 2) })
	got, err := r.tight.RPC("cat", cid+route.file)
	if err != nil || got != string(content) {
		r.t.Errorf("cat: %d bytes of %d, %v", len(got), len(content), err)
	}
}

// checkQuotaThrough checks that content counts toward its account, although another member has it.
func (c *Cluster) checkQuotaThrough(t *testing.T, full *Peer) {
	admin := mustToken(t, full, `"admin"`)
	c.As(admin)
	defer c.As(admin)
	_, token := full.makeLimited(t, `"max_bytes": 1000000`)
	c.As(token)
	full.mustAdd(t, testkit.Noise(4680, 600<<10), "")
	_, err := full.Add(testkit.Noise(4681, 600<<10), "")
	if !isStatus(err, http.StatusInsufficientStorage) || !strings.Contains(err.Error(), "over quota") {
		t.Errorf("an add beyond the quota: %v, want status 507 and the reason", err)
	}
}

// checkFilesThrough changes the files through a full peer, first with a leader that has space.
func (c *Cluster) checkFilesThrough(t *testing.T, full, leader *Peer) {
	content := testkit.Noise(4690, 600<<10)
	copied := leader.mustAdd(t, testkit.Noise(4691, 600<<10), "")
	c.must(nil, full.WriteFile("/written", content))
	c.must(full.RPC("files/cp", "/ipfs/"+copied, "/copied"))
	if got, err := full.ReadFile("/written"); err != nil || got != string(content) {
		t.Errorf("files/read: %d bytes of %d, %v", len(got), len(content), err)
	}
	c.awaitSizes(t, map[*Peer]int{leader: 1})
	var spacious *Peer
	for _, p := range c.Others(leader) {
		if p != full {
			spacious = p
		}
	}
	elsewhere := spacious.mustAdd(t, testkit.Noise(4692, 600<<10), "pin=false")
	_, copyErr := full.RPC("files/cp", "/ipfs/"+elsewhere, "/refused")
	for _, err := range []error{copyErr, full.WriteFile("/refused", testkit.Noise(4693, 600<<10))} {
		if asRefusal(err) != nil || !strings.Contains(err.Error(), "files are on every peer") {
			t.Errorf("a change with a full leader: %v, want status 507 and the reason", err)
		}
	}
}

// An upload that does not fit on enough members changes nothing, and frees its space. One that
// fills members on its way goes on with others.
func TestUploadsThatDoNotFit(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	c := startSharing(t, 4)
	small := c.Peers[0]
	sizes := map[*Peer]int{small: mib, c.Peers[1]: 4 * mib, c.Peers[2]: 7 * mib, c.Peers[3]: 10 * mib}
	c.awaitSizes(t, sizes)
	for i, refused := range []struct {
		name    string
		through *Peer
		size    int
	}{
		{"on no member", small, 11 * mib},
		{"on one member", small, 8 * mib},
		{"on the receiver only", c.Peers[3], 8 * mib},
	} {
		_, err := refused.through.Add(testkit.Noise(uint64(4700+i), refused.size), "")
		if err := asRefusal(err); err != nil {
			t.Errorf("an upload that fits %s: %v", refused.name, err)
		}
		if pins, err := small.Allocations(); err != nil || len(pins) > 0 {
			t.Fatalf("after an upload that fits %s, the pins are %v, %v", refused.name, pins, err)
		}
		for _, p := range c.Peers { // others may still have a member's figure from before the upload
			Eventually(t, time.Minute, func() error { return p.knowsEmpty(sizes) })
		}
	}
	Eventually(t, time.Minute, func() error { return small.knowsEmpty(sizes) })
	content := testkit.Noise(4710, 5*mib)
	cid := c.add(small, content, "")
	if n, err := c.assignedTo(cid, c.Peers[:2]...); err != nil || n > 0 {
		t.Errorf("%d holders are smaller than their pin, %v", n, err)
	}
	if got, err := small.Fetch("/ipfs/" + cid); err != nil || !bytes.Equal(got, content) {
		t.Errorf("read %d of %d bytes, %v", len(got), len(content), err)
	}
}

// knowsEmpty returns nil if the peer knows that most of each member's space is free.
func (p *Peer) knowsEmpty(sizes map[*Peer]int) error {
	free, err := p.freeSpace()
	if err != nil {
		return err
	}
	for member, size := range sizes {
		if free[member.ID] < size*9/10 {
			return fmt.Errorf("%s has a room of %d, and a size of %d", member.Name, free[member.ID], size)
		}
	}
	return nil
}
