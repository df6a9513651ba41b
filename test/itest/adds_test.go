package itest

import (
	"net/http"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// addOver adds content in every way, with all options that change a pin. car has the same content.
func addOver(t *testing.T, p *Peer, content []byte, car string) {
	t.Helper()
	const options = "cid-version=1&name=mine&meta-k=mine&replication=1&expire-in=1s&user-allocations="
	for _, command := range []string{
		"add?cid-version=1", "add?cid-version=1&pin-name=mine", "block/put?pin=true",
		"dag/put?pin=true&store-codec=raw&input-codec=raw",
	} {
		if _, err := p.Upload(command, content); err != nil {
			t.Errorf("%s: %v", command, err)
		}
	}
	if _, err := p.Upload("dag/import?pin-roots=true", []byte(car)); err != nil {
		t.Errorf("dag/import: %v", err)
	}
	for query, body := range map[string]string{
		"cid-version=1": string(content), options + p.ID: string(content),
		"format=car&" + options + p.ID: car,
	} {
		if err := p.restAdd(query, []byte(body)); err != nil {
			t.Errorf("POST /add?%s: %v", query, err)
		}
	}
}

// Adding content that others have pinned leaves their pin unchanged. The owner of a pin changes the
// options that an add names, and cannot weaken the others.
func testAddsLeaveOtherPinsAlone(t *testing.T, c *Cluster) {
	content := []byte("content of two owners")
	cid := c.Peers[0].mustAdd(t, content, "cid-version=1")
	car, err := c.Peers[0].RPC("dag/export", cid)
	if err != nil {
		t.Fatal(err)
	}
	adder := mustToken(t, c.Peers[0], `"add"`)
	pinned := func() clusterapi.Pin {
		t.Helper()
		pin, err := c.Peers[2].Allocation(cid)
		if err != nil {
			t.Fatalf("get the pin: %v", err)
		}
		return pin
	}
	for name, query := range map[string]string{
		"without an end": "name=theirs&meta-k=theirs&replication-min=2&replication-max=2",
		"with an end":    "name=theirs&meta-k=theirs&replication-min=2&replication-max=2&expire-in=1h",
	} {
		c.must(c.Peers[1].Do(http.MethodPost, "/pins/"+cid+"?"+query))
		before := pinned()
		c.As(adder)
		for _, p := range c.Peers {
			addOver(t, p, content, car)
		}
		c.As(adminToken)
		after := pinned()
		if after.Name != before.Name || after.Metadata["k"] != "theirs" ||
			!after.ExpireAt.Equal(before.ExpireAt) || after.ReplicationFactorMin == 1 {
			t.Errorf("%s: adds of another owner have changed the pin to\n%+v\nfrom\n%+v", name,
				after, before)
		}
	}
	if err := c.Peers[0].restAdd("cid-version=1&name=renamed&expire-in=1h", content); err != nil {
		t.Fatal(err)
	}
	if pin := pinned(); pin.Name != "renamed" || pin.Metadata["k"] != "theirs" ||
		time.Until(pin.ExpireAt) > time.Hour {
		t.Errorf("after an add of its owner the pin is %+v; want the name renamed, the metadata "+
			"unchanged and an end within an hour", pin)
	}
}
