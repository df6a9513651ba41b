package itest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
)

// underlay runs the program under test, and returns its output.
func underlay(t *testing.T, args ...string) (string, error) {
	t.Helper()
	out, err := exec.Command(Underlay(t), args...).CombinedOutput()
	return string(out), err
}

// fill pins n CIDs with different options, and returns the pinset.
func (c *Cluster) fill(n int) map[string]string {
	c.t.Helper()
	for i := range n {
		cid := c.Peers[i%len(c.Peers)].mustAdd(c.t, fmt.Appendf(nil, "pin %d", i), "pin=false")
		spec := pinSpec{name: fmt.Sprint("name ", i), meta: map[string]string{"n": fmt.Sprint(i)}}
		if i%3 == 0 {
			spec.mode = "direct"
		}
		if i%5 == 0 {
			spec.expiry = time.Now().Add(time.Hour)
		}
		c.must(c.Peers[0].Do("POST", "/pins/"+cid+"?"+spec.query()))
	}
	pins, err := c.Peers[0].Allocations()
	if err != nil {
		c.t.Fatal(err)
	}
	return pins
}

// A backup of a running cluster restores exactly its pinset in a new one. A cluster with pins is
// overwritten only with --force.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	old := Start(t)
	want := old.fill(60)
	file := filepath.Join(t.TempDir(), "pins.backup")
	if out, err := underlay(t, "backup", "--state-only", "--api", old.Peers[1].API,
		file); err != nil || !strings.Contains(out, "saved 60 pins") {
		t.Fatalf("backup: %v, want saved 60 pins: %s", err, out)
	}

	fresh := Start(t)
	if out, err := underlay(t, "restore", "--api", fresh.Peers[2].API, file); err != nil ||
		!strings.Contains(out, "restored 60 pins") {
		t.Fatalf("restore: %v, want restored 60 pins: %s", err, out)
	}
	for _, p := range fresh.Peers {
		if got, err := p.Allocations(); err != nil || !maps.Equal(got, want) {
			t.Errorf("restored pinset of %s: %v\nwant %v\ngot  %v", p.Name, err, want, got)
		}
	}

	extra := fresh.Peers[0].mustAdd(t, []byte("not in the backup"), "")
	if out, err := underlay(t, "restore", "--api", fresh.Peers[0].API, file); err == nil ||
		!strings.Contains(out, "force") {
		t.Errorf("restore into a cluster with pins: %v, want an error about --force: %s", err, out)
	}
	if _, err := fresh.Peers[1].Allocation(extra); err != nil {
		t.Errorf("a refused restore has removed a pin: %v", err)
	}
	if out, err := underlay(t, "restore", "--force", "--api", fresh.Peers[0].API, file); err != nil ||
		!strings.Contains(out, "removed 1") {
		t.Errorf("restore --force: %v, want removed 1: %s", err, out)
	}
	if got, err := fresh.Peers[1].Allocations(); err != nil || !maps.Equal(got, want) {
		t.Errorf("after restore --force: %v, %d pins, want the %d of the backup", err,
			len(got), len(want))
	}

	whole := testkit.ReadFile(t, file)
	damaged := testkit.TempFile(t, "damaged", whole[:len(whole)-200])
	if out, err := underlay(t, "restore", "--force", "--api", fresh.Peers[0].API,
		damaged); err == nil || !strings.Contains(out, "damaged or incomplete") {
		t.Errorf("restore of an incomplete backup: %v, want an error: %s", err, out)
	}
}

// restore restores a backup through a peer.
func (p *Peer) restore(file []byte, query string) error {
	_, err := p.send(http.MethodPost, p.REST+"/restore"+query, bytes.NewReader(file),
		"application/x-ndjson")
	return err
}

// A backup also restores keys, names and settings in a cluster with the same secret. With another
// secret it is refused, and only its pins can be restored.
func TestRestoreBesideThePins(t *testing.T) {
	t.Parallel()
	old := Start(t)
	key, err := old.Peers[0].RPC("key/gen", "restored")
	if err != nil {
		t.Fatal(err)
	}
	old.must(old.Peers[1].RPC("config", "Gateway.RootRedirect", "/ipfs/restored"))
	cid := old.Peers[2].mustAdd(t, []byte("published"), "cid-version=1")
	old.must(old.Peers[2].RPC("name/publish", cid, "key=restored", "allow-offline=true"))
	file, err := old.Peers[0].Do("GET", "/backup")
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	secret, err := os.ReadFile(filepath.Join(old.Dir, "secret"))
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "secret"), secret, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	same := Start(t, "--dir", dir)
	if err := same.Peers[1].restore(file, ""); err != nil {
		t.Fatal(err)
	}
	name := strings.Split(key, `"`)[7] // {"Name":"restored","Id":"k51..."}
	for _, p := range same.Peers {
		if list, err := p.RPC("key/list"); err != nil || !strings.Contains(list, name) {
			t.Errorf("restored keys on %s: %s, %v, want %s", p.Name, list, err, key)
		}
		if got, err := p.RPC("config", "Gateway.RootRedirect"); err != nil ||
			!strings.Contains(got, "/ipfs/restored") {
			t.Errorf("restored setting on %s: %s, %v, want /ipfs/restored", p.Name, got, err)
		}
		if got, err := p.RPC("name/resolve", name); err != nil || !strings.Contains(got, cid) {
			t.Errorf("restored name on %s: %s, %v, want %s", p.Name, got, err, cid)
		}
	}
	if err := same.Peers[0].restore(file, ""); err == nil {
		t.Error("restore without force has replaced the keys of a cluster")
	}
	if err := same.Peers[0].restore(file, "?force=true"); err != nil {
		t.Error(err)
	}

	other := Start(t)
	if status, _ := asStatus(other.Peers[0].restore(file, "")); status != 409 {
		t.Errorf("restore with another secret: status %d, want 409", status)
	}
	if pins, err := other.Peers[1].Allocations(); err != nil || len(pins) != 0 {
		t.Errorf("pins after a refused restore: %v, %v, want none", pins, err)
	}
	if err := other.Peers[0].restore(file, "?pins-only=true"); err != nil {
		t.Error(err)
	}
	if pins, err := other.Peers[1].Allocations(); err != nil || len(pins) != 1 {
		t.Errorf("restore with pins-only: pins %v, %v, want one", pins, err)
	}
	if list, err := other.Peers[2].RPC("key/list"); err != nil || strings.Contains(list, name) {
		t.Errorf("restore with pins-only: keys %s, %v, want none of the backup", list, err)
	}
}

// POST /restore adds the output of `ipfs-cluster-service state export` to the pinset. Pins
// allocated to unknown peers get new holders.
func testImportOfStockExport(t *testing.T, c *Cluster) {
	c.add(c.Peers[0], []byte("was here before"), "")
	moved := c.Peers[0].mustAdd(t, []byte("moved over"), "pin=false")
	ci, err := clusterapi.DecodeCid(moved)
	if err != nil {
		t.Fatal(err)
	}
	var stranger clusterapi.Pin // for the ID of an unknown peer
	if err := json.Unmarshal(
		[]byte(`{"cid":"`+moved+
			`","type":"pin","allocations":["12D3KooWAroxTDjbE4YgFEg975rEfHxtjgxVqvsVJLqy4EchGDkQ"]}`),
		&stranger); err != nil {
		t.Fatal(err)
	}
	pin := clusterapi.PinWithOpts(ci, clusterapi.PinOptions{Name: "from stock", ReplicationFactorMin: 1,
		ReplicationFactorMax: 2, Metadata: map[string]string{"k": "v"}})
	pin.Allocations = stranger.Allocations
	var lines bytes.Buffer
	if err := json.NewEncoder(&lines).Encode(pin); err != nil {
		t.Fatal(err)
	}
	file := testkit.TempFile(t, "export.json", lines.Bytes())
	Eventually(t, time.Minute, func() error { // allocation needs the metrics of all peers
		_, err := c.Peers[1].post("/restore", lines.String())
		return err
	})
	c.Acked(moved)
	got, err := c.Peers[2].Allocation(moved)
	if err != nil || got.Name != "from stock" || got.Metadata["k"] != "v" ||
		len(got.Allocations) == 0 {
		t.Fatalf("imported pin: %+v, %v; want its name, metadata and holders", got, err)
	}
	for _, id := range got.Allocations {
		if id == stranger.Allocations[0] {
			t.Errorf("the imported pin is allocated to an unknown peer: %v", got.Allocations)
		}
	}
	if out, err := underlay(t, "restore", "--api", c.Peers[0].API, file); err == nil ||
		!strings.Contains(out, "underlay adopt") {
		t.Errorf("restore of a stock export: %v, want an error about underlay adopt: %s", err, out)
	}
}
