package boottest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// TestFormCluster boots three machines with nothing but their user data. They must form a cluster
// that serves all APIs through the balancers, and save backups in the stack's bucket. The
// volumes are random throughout, and AWS throttles for longer than its SDK retries.
func TestFormCluster(t *testing.T) {
	c := newCluster(t)
	c.throttles = 3
	c.image = layerOf(t, map[string]string{"usr/local/sbin/mkfs.ext4": mkfsWithoutDiscard}) + ":" +
		c.image
	for _, v := range c.volumeOf {
		v.scrambleAll()
	}
	_, err := c.volumeOf["b"].device.WriteAt(testkit.AtariTable(), 0)
	c.volumeOf["b"].check(err)
	var booted [3]time.Time
	for n, slot := range slots() {
		booted[n] = c.launch(slot).booted
	}
	for n, slot := range slots() {
		ready := c.awaitSignal("Formed", c.has[slot])
		c.figure("first boot of three at once, slot %s: %s from launch to ready", slot,
			seconds(ready.Sub(booted[n])))
	}
	c.awaitBalanced(slots()...)

	content := bytes.Repeat([]byte("content "), 1<<17)
	cid, err := c.add(rpcURL, content)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := c.get(gatewayURL + "/ipfs/" + cid); err != nil || !bytes.Equal(got, content) {
		t.Errorf("read the file through the gateway: got %d bytes, want %d: %v", len(got), len(content),
			err)
	}
	c.isolatesSites(cid)
	c.acceptsSignatures()
	c.showsLateFailures()
	raw, err := c.get(restURL + "/allocations/" + cid)
	var pin struct {
		Cid string `json:"cid"`
	}
	if err != nil || json.Unmarshal(raw, &pin) != nil || pin.Cid != cid {
		t.Errorf("GET /allocations/%s: got %s, %v", cid, raw, err)
	}
	for _, slot := range slots() {
		c.isFirstMember(c.has[slot])
	}
	c.savesPinset(c.has["a"])
	c.isOneCluster()
}

// isFirstMember checks the peer of an instance that has founded the cluster.
func (c *cluster) isFirstMember(i *instance) {
	c.t.Helper()
	if me, err := c.self(i); err != nil || me.Peername != clusterName+"-"+i.slot ||
		!strings.Contains(c.genesis(), me.ID) {
		c.t.Errorf("slot %s: got %+v, want a first member named %s-%s, of %s: %v", i.slot, me,
			clusterName, i.slot, c.genesis(), err)
	}
	for script, want := range map[string]string{
		"cat /var/lib/underlay/member.json": fmt.Sprintf(`{"cluster":"%s","slot":"%s"}`, clusterName,
			i.slot),
		"curl -sX POST " + i.api("/api/v0/id"): "/ip4/" + i.publicAddr() + "/tcp/4001/",
	} {
		if got, err := i.run("sh", "-c", script); err != nil || !strings.Contains(got, want) {
			c.t.Errorf("slot %s: %s: got %s, %v, want %s", i.slot, script, got, err, want)
		}
	}
	if _, err := c.signalOf("Formed FAILURE", i); err == nil {
		c.t.Errorf("slot %s has signalled a failure: %s", i.slot, c.reasonsOf(i))
	}
	c.outlivesDeadline(i)
}

// acceptsSignatures lists the buckets at the private balancer's own name, which has capitals.
func (c *cluster) acceptsSignatures() {
	c.t.Helper()
	const host = "internal-boot-Cluste-AbC.test:9098"
	_, err := c.has["a"].run("bash", "-ec", `eval "$(underlay s3 key create -q)"
		curl -sS --fail-with-body --connect-to ::`+balancerAddr+`: --aws-sigv4 aws:amz:us-east-1:s3 \
			-u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
			-H 'Host: `+host+`' http://`+host+`/`)
	if err != nil {
		c.t.Error(err)
	}
}

// showsLateFailures reads a file whose last block is missing. The client must see a failure,
// although the balancer drops trailers.
func (c *cluster) showsLateFailures() {
	c.t.Helper()
	cid, err := c.has["a"].run("bash", "-ec", `
		rpc() { curl -fsSX POST "`+rpcURL+`/api/v0/$1" "${@:2}"; }
		cid=$(head -c 1M /dev/urandom | rpc 'add?pin=false' -F file=@- | jq -r .Hash)
		rpc "block/rm?arg=$(rpc "refs?arg=$cid" | jq -r .Ref | tail -1)" >/dev/null
		printf %s "$cid"`)
	c.has["a"].check(err)
	for range slots() {
		if got, err := c.do(http.MethodPost, rpcURL+"/api/v0/cat?offline=true&arg="+cid, "",
			nil); err == nil {
			c.t.Errorf("cat of a file without its last block: got %d bytes, want a failure", len(got))
		}
	}
}

// isolatesSites checks that the gateway gives each site its own origin below the name in the user
// data.
func (c *cluster) isolatesSites(cid string) {
	c.t.Helper()
	req, err := http.NewRequest(http.MethodGet, gatewayURL+"/ipfs/"+cid, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	req.Host = "gateway.test"
	res, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		c.t.Fatal(err)
	}
	defer res.Body.Close()
	want := "http://" + cid + ".ipfs.gateway.test/"
	if got := res.Header.Get("Location"); res.StatusCode != http.StatusMovedPermanently ||
		got != want {
		c.t.Errorf("GET /ipfs/%s at %s: got %s to %q, want 301 to %q", cid, req.Host, res.Status, got,
			want)
	}
}

// savesPinset saves a backup on an instance, unpins everything, and restores the backup.
func (c *cluster) savesPinset(i *instance) {
	c.t.Helper()
	if _, err := i.run("systemctl", "is-active", "underlay-backup.timer"); err != nil {
		c.t.Errorf("the timer for backups is not active: %v", err)
	}
	saved := c.backup(i)
	for cid := range c.acknowledged() {
		_, err := c.do(http.MethodDelete, restURL+"/pins/"+cid, "", nil)
		i.check(err)
	}
	if _, err := c.do(http.MethodPost, restURL+"/restore", "", bytes.NewReader(saved)); err != nil {
		c.t.Errorf("restore the backup of %s: %v", i.id, err)
	}
}

// backup runs the backup service of an instance, and returns the new object in the bucket.
func (c *cluster) backup(i *instance) []byte {
	c.t.Helper()
	_, err := i.run("systemctl", "start", "underlay-backup.service") // returns when the backup is done
	i.check(err)
	saved, err := c.object("backups/" + c.name + "/")
	i.check(err)
	return saved
}
