package itest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// owners returns the owners of a pin's claims, as far as the token may see them.
func (p *Peer) owners(cid string) (names []string, err error) {
	var claims []struct{ Owner string }
	if err := p.get("/pins/"+cid+"/claims", &claims); err != nil {
		return nil, err
	}
	for _, c := range claims {
		names = append(names, c.Owner)
	}
	return names, nil
}

// Other owners cannot remove or rename somebody's pin. A pin exists until its last claim ends.
func testPinsOfSeveralOwners(t *testing.T, c *Cluster) {
	aliceID, alice, err := c.Peers[0].MakeToken("alice", `"add", "pin"`)
	if err != nil {
		t.Fatal(err)
	}
	bobID, bob, err := c.Peers[0].MakeToken("bob", `"add", "pin"`)
	if err != nil {
		t.Fatal(err)
	}
	content := []byte("content of alice and bob")
	c.As(alice)
	cid := c.Peers[0].mustAdd(t, content, "cid-version=1&pin-name=hers")
	c.As(bob)
	if _, err := c.Peers[1].Do(http.MethodDelete, "/pins/"+cid); !isStatus(err, http.StatusForbidden) {
		t.Errorf("bob unpins content that only alice has pinned: %v, want status 403", err)
	}
	if _, err := c.Peers[1].RPC("pin/rm", cid); err == nil ||
		!strings.Contains(err.Error(), "somebody else") {
		t.Errorf("bob calls pin/rm for content that only alice has pinned: %v, want an error", err)
	}
	if err := c.Peers[1].restAdd("cid-version=1&name=his&expire-in=10s", content); err != nil {
		t.Fatal(err)
	}
	if pin, err := c.Peers[2].Allocation(cid); err != nil || pin.Name != "his" {
		t.Errorf("bob's pin is %+v, %v, want the name his", pin, err)
	}
	if names, err := c.Peers[2].owners(cid); err != nil || fmt.Sprint(names) != "[token "+bobID+"]" {
		t.Errorf("bob sees the owners %q, %v, want only his token", names, err)
	}
	c.As(adminToken)
	Eventually(t, time.Minute, func() error {
		names, err := c.Peers[2].owners(cid)
		if err == nil && fmt.Sprint(names) != "[token "+aliceID+"]" {
			err = fmt.Errorf("owners after the end of bob's claim: %q, want only alice's token", names)
		}
		return err
	})
	c.As(alice)
	if pin, err := c.Peers[1].Allocation(cid); err != nil || pin.Name != "hers" ||
		!pin.ExpireAt.IsZero() {
		t.Errorf("alice's pin is %+v, %v, want the name hers and no end", pin, err)
	}
	if _, err := c.Peers[2].RPC("pin/rm", cid); err != nil {
		t.Error(err)
	}
	if _, err := c.Peers[0].Allocation(cid); !isStatus(err, http.StatusNotFound) {
		t.Errorf("pin after alice's unpin: %v, want status 404", err)
	}
	c.pinContentOfOthers(t, alice, bob)
	c.As(adminToken)
}

// pinContentOfOthers checks that every kubo command gives bob a claim on alice's content, which
// outlasts hers.
func (c *Cluster) pinContentOfOthers(t *testing.T, alice, bob string) {
	p := c.Peers[0]
	add := func(option string) func(string) (string, error) {
		return func(cid string) (string, error) { return p.RPC("pin/add", cid, option) }
	}
	update := func(option string) func(string) (string, error) {
		return func(cid string) (string, error) {
			return p.RPC("pin/update", p.mustAdd(t, []byte("before "+cid), ""), cid, option)
		}
	}
	for name, pin := range map[string]func(cid string) (string, error){
		"add":              add("recursive=true"),
		"add directly":     add("recursive=false"),
		"update":           update("unpin=true"),
		"update, and keep": update("unpin=false"),
	} {
		c.As(alice)
		cid := p.mustAdd(t, []byte("alice's, for "+name), "")
		c.As(bob)
		if _, err := pin(cid); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		c.As(alice)
		c.must(p.Do(http.MethodDelete, "/pins/"+cid))
		c.As(bob)
		if names, err := p.owners(cid); err != nil || len(names) != 1 {
			t.Errorf("%s: bob sees the owners %q, %v, want his token", name, names, err)
		}
	}
}
