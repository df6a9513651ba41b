package itest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/test/testkit"
)

// keyResponse is the response of the key and name commands.
type keyResponse struct{ Name, Id, Value, Path string } // kubo's spelling

// keyCommand calls a command that answers with a keyResponse.
func (p *Peer) keyCommand(t *testing.T, command string, args ...string) (answer keyResponse) {
	t.Helper()
	body, err := p.RPC(command, args...)
	if err == nil {
		err = json.Unmarshal([]byte(body), &answer)
	}
	if err != nil {
		t.Fatalf("%s %v through %s: %v", command, args, p.Name, err)
	}
	return answer
}

// keyNames returns the names of all keys except self.
func (p *Peer) keyNames(t *testing.T) (names []string) {
	t.Helper()
	body, err := p.RPC("key/list")
	var list struct{ Keys []keyResponse }
	if err == nil {
		err = json.Unmarshal([]byte(body), &list)
	}
	if err != nil {
		t.Fatalf("list keys through %s: %v", p.Name, err)
	}
	for _, key := range list.Keys[1:] {
		names = append(names, key.Name)
	}
	return names
}

// record returns the sequence number and the end of the IPNS record that the peer has.
func (p *Peer) record(t *testing.T, name string) (sequence uint64, end time.Time) {
	t.Helper()
	raw, err := p.RPC("name/get", name)
	if err != nil {
		t.Fatalf("get the record of %s through %s: %v", name, p.Name, err)
	}
	rec, err := ipns.UnmarshalRecord([]byte(raw))
	if err != nil {
		t.Fatal(err)
	}
	if sequence, err = rec.Sequence(); err == nil {
		end, err = rec.Validity()
	}
	if err != nil {
		t.Fatal(err)
	}
	return sequence, end
}

// expectName checks that every running peer and its gateway resolve a name to this content.
func (c *Cluster) expectName(name, cid string, content []byte) {
	c.t.Helper()
	for _, p := range c.running() {
		body, err := p.RPC("name/resolve", name)
		if err != nil || !bytes.Contains([]byte(body), []byte(`"/ipfs/`+cid+`"`)) {
			c.t.Fatalf("name %s on %s: %s, %v, want %s", name, p.Name, body, err, cid)
		}
		got, err := p.Fetch("/ipns/" + name)
		if err != nil || !bytes.Equal(got, content) {
			c.t.Fatalf("name %s at the gateway of %s: %q, %v, want %q", name, p.Name, got, err, content)
		}
	}
}

// Through the balancer, every key command sees the effect of the one before, on whichever peers.
func testKeysThroughTheBalancer(t *testing.T, c *Cluster) {
	all := c.Balance()
	kept := all.keyNames(t) // of other tests
	for i := range testkit.Scaled(12, 50) {
		first, second := fmt.Sprintf("key %d", i), fmt.Sprintf("renamed %d", i)
		id := all.keyCommand(t, "key/gen", first).Id
		if names := all.keyNames(t); !slices.Contains(names, first) {
			t.Fatalf("round %d: key/list lacks the new key: %v", i, names)
		}
		if got := all.keyCommand(t, "key/rename", first, second).Id; got != id {
			t.Fatalf("round %d: the renamed key has the ID %s, want %s", i, got, id)
		}
		signed, err := all.Upload("key/sign?key=renamed+"+fmt.Sprint(i), []byte("text"))
		if err != nil {
			t.Fatal(err)
		}
		var by struct{ Key keyResponse }
		if err := json.Unmarshal(signed, &by); err != nil || by.Key.Id != id {
			t.Fatalf("round %d: key/sign: %s, %v, want the key %s", i, signed, err, id)
		}
		if i%2 == 0 {
			kept = append(kept, second)
			continue
		}
		c.must(all.RPC("key/rm", second))
		if _, err := all.RPC("key/rm", second); err == nil {
			t.Fatalf("round %d: a second key/rm succeeds", i)
		}
	}
	slices.Sort(kept)
	for _, p := range c.Peers {
		if names := p.keyNames(t); !slices.Equal(names, kept) {
			t.Errorf("keys on %s: %v, want %v", p.Name, names, kept)
		}
	}
}

// A name published through the balancer resolves to the new content on every peer at once.
func testPublishThroughTheBalancer(t *testing.T, c *Cluster) {
	all := c.Balance()
	names := map[string]string{"self": "", "key": all.keyCommand(t, "key/gen", "key").Id}
	for i := range testkit.Scaled(12, 200) {
		content := fmt.Appendf(nil, "content %d", i)
		cid := c.add(all, content, "cid-version=1")
		key := []string{"self", "key"}[i%2]
		args := []string{"/ipfs/" + cid}
		if key != "self" {
			args = append(args, "key="+key)
		}
		done := all.keyCommand(t, "name/publish", args...)
		if names[key] == "" {
			names[key] = done.Name
		}
		if done.Name != names[key] {
			t.Fatalf("round %d: the key %s has the names %s and %s", i, key, names[key], done.Name)
		}
		c.expectName(done.Name, cid, content)
		if sequence, _ := all.record(t, done.Name); sequence != uint64(i/2) {
			t.Fatalf("round %d: the record of %s has the sequence number %d, want %d", i, key, sequence, i/2)
		}
	}
	cid := c.add(all, []byte("with the stock client"), "")
	c.expectName(lastLine(IPFS(t, "--api", Multiaddr(all.API), "name", "publish", "-Q", "/ipfs/"+cid)),
		cid, []byte("with the stock client"))
	// As on a plain kubo, the ID of a node is the name of the key self.
	for _, p := range c.Peers {
		id := p.keyCommand(t, "id").Id
		cid := c.add(all, []byte(id), "cid-version=1")
		if got := all.keyCommand(t, "name/publish", cid, "key="+id).Name; got != names["self"] {
			t.Errorf("the ID of %s publishes %s, want self", p.Name, got)
		}
		c.expectName(id, cid, []byte(id))
		if got := all.keyCommand(t, "name/resolve", id, "nocache=true").Path; got != "/ipfs/"+cid {
			t.Errorf("without the cache the ID of %s leads to %q, want %s", p.Name, got, cid)
		}
	}
}

// Names survive a kill of the leader and of all peers. The new leader republishes them.
func TestNamesOutliveTheLeader(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t,
		"ipfs: {Ipns: {RepublishPeriod: 1m, RecordLifetime: 5h}}\n"))
	content := []byte("content")
	cid := c.add(c.Peers[0], content, "")
	other := c.add(c.Peers[0], []byte("other"), "")
	c.Peers[1].keyCommand(t, "key/gen", "key")
	name := c.Peers[2].keyCommand(t, "name/publish", "/ipfs/"+other, "key=key").Name

	leader := c.Leader()
	if done := leader.keyCommand(t, "name/publish", "/ipfs/"+cid, "key=key",
		"lifetime=2h"); done.Name != name {
		t.Fatalf("name/publish through the leader returns the name %s, want %s", done.Name, name)
	}
	c.Kill(leader)
	survivors := c.Others(leader)
	c.expectName(name, cid, content)
	for i, target := range []string{other, cid} {
		survivors[i].keyCommand(t, "name/publish", "/ipfs/"+target, "key=key", "lifetime=2h")
	}
	c.expectName(name, cid, content)
	if sequence, _ := survivors[0].record(t, name); sequence != 3 {
		t.Errorf("sequence number after a change of leader: %d, want 3", sequence)
	}
	c.RestartReady(leader)
	c.expectName(name, cid, content)

	c.KillAll(c.Peers...)
	c.RestartReady(c.Peers...)
	c.expectName(name, cid, content)
	if !testkit.FaultMode() { // the shortest republish period is a minute
		return
	}
	Eventually(t, 2*time.Minute, func() error {
		if _, end := c.Peers[0].record(t, name); time.Until(end) < 4*time.Hour {
			return fmt.Errorf("the record ends at %s, so it was not republished", end)
		}
		return nil
	})
	if sequence, _ := c.Peers[1].record(t, name); sequence != 3 {
		t.Errorf("sequence number after republishing: %d, want 3", sequence)
	}
	c.expectName(name, cid, content)
}

// No file of a peer or a backup has a private key in the clear.
func TestNoFileShowsAKey(t *testing.T) {
	t.Parallel()
	c := Start(t)
	secret := make(map[string]crypto.PrivKey)
	for i, kind := range []int{crypto.Ed25519, crypto.RSA, crypto.Ed25519} {
		key, _, err := crypto.GenerateKeyPair(kind, 2048)
		if err != nil {
			t.Fatal(err)
		}
		raw, err := crypto.MarshalPrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		name := fmt.Sprint("imported ", i)
		c.must(c.Peers[i].Upload("key/import?arg="+url.QueryEscape(name), raw))
		secret[name] = key
	}
	c.Peers[1].keyCommand(t, "key/rename", "imported 2", "renamed")
	cid := c.add(c.Peers[0], []byte("content"), "")
	for _, p := range c.Peers {
		for _, key := range []string{"self", "imported 1", "renamed"} {
			p.keyCommand(t, "name/publish", "/ipfs/"+cid, "key="+key)
		}
	}
	if out, err := underlay(t, "backup", "--state-only", "--api", c.Peers[1].API,
		filepath.Join(c.Dir, "pins.backup")); err != nil {
		t.Fatalf("backup: %v: %s", err, out)
	}
	for _, p := range c.Peers { // flushes everything to the disk
		c.Stop(p)
	}
	if found := testkit.FilesWith(t, c.Dir, map[string][]byte{"name": []byte("key/renamed")}); len(
		found["name"]) < len(c.Peers) {
		t.Errorf("the search finds the name of a key only in %v, want a file of each peer", found)
	}
	for name, key := range secret {
		if found := testkit.FilesWith(t, c.Dir, testkit.KeyForms(t, key)); len(found) > 0 {
			t.Errorf("the private key %q is in the clear in %v", name, found)
		}
	}
	c.RestartReady(c.Peers...)
}
