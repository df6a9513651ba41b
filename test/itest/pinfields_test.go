package itest

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// pinSpec has the options of a pin.
type pinSpec struct {
	name   string
	mode   string    // "" is recursive
	expiry time.Time // zero means none
	meta   map[string]string
}

func (s pinSpec) query() string {
	q := url.Values{}
	if s.name != "" {
		q.Set("name", s.name)
	}
	if s.mode != "" {
		q.Set("mode", s.mode)
	}
	if !s.expiry.IsZero() {
		q.Set("expire-at", s.expiry.Format(time.RFC3339))
	}
	for k, v := range s.meta {
		q.Set("meta-"+k, v)
	}
	return q.Encode()
}

// check compares a pin with these options.
func (s pinSpec) check(pin clusterapi.Pin) error {
	mode, depth := clusterapi.PinModeRecursive, clusterapi.PinDepth(-1)
	if s.mode == "direct" {
		mode, depth = clusterapi.PinModeDirect, 0
	}
	switch {
	case pin.Name != s.name:
		return fmt.Errorf("name is %q, want %q", pin.Name, s.name)
	case pin.Mode != mode || pin.MaxDepth != depth:
		return fmt.Errorf("mode is %s to depth %d, want %s to depth %d", pin.Mode, pin.MaxDepth,
			mode, depth)
	case !pin.ExpireAt.Equal(s.expiry):
		return fmt.Errorf("expiry is %s, want %s", pin.ExpireAt, s.expiry)
	case !maps.Equal(pin.Metadata, s.meta):
		return fmt.Errorf("metadata is %v, want %v", pin.Metadata, s.meta)
	}
	return nil
}

// Options of one pin never appear in the next one. The order of the pins would show it if entries
// were decoded into a reused value. Peers that were down get the same options.
func TestPinFieldsDoNotLeak(t *testing.T) {
	t.Parallel()
	c := Start(t)
	expiry := time.Now().Add(24 * time.Hour).UTC().Truncate(time.Second)
	full := pinSpec{"full", "", expiry, map[string]string{"owner": "someone", "kind": "all fields"}}
	rounds := [][]pinSpec{
		{full, {}, {name: "only a name"}, {}, {mode: "direct"}, {}},
		{{mode: "direct", name: "direct one", meta: map[string]string{"a": "1"}},
			{meta: map[string]string{"b": "2"}}, {}, full, {mode: "direct"}},
		{{expiry: expiry}, {name: "permanent"}, {}, {expiry: expiry, mode: "direct"}, {}},
	}
	want := make(map[string]pinSpec)
	for round, specs := range rounds {
		// The stopped peer gets this round later, from the log or a snapshot.
		away := c.Peers[round%len(c.Peers)]
		c.Stop(away)
		here := c.Others(away)
		for i, spec := range specs {
			cid := here[0].mustAdd(t, fmt.Appendf(nil, "content %d of round %d", i, round), "pin=false")
			c.must(here[i%len(here)].Do("POST", "/pins/"+cid+"?"+spec.query()))
			c.Acked(cid)
			want[cid] = spec
		}
		c.RestartReady(away)
		for cid, spec := range want {
			for _, p := range c.Peers {
				pin, err := p.Allocation(cid)
				if err == nil {
					err = spec.check(pin)
				}
				if err != nil {
					t.Errorf("round %d, pin %s on %s: %v", round, cid, p.Name, err)
				}
			}
		}
	}
	for cid, spec := range want {
		c.checkLocalMode(cid, spec)
	}
}

// checkLocalMode checks that every node has a local pin with the mode of the pinset.
func (c *Cluster) checkLocalMode(cid string, spec pinSpec) {
	c.t.Helper()
	kind := "recursive"
	if spec.mode == "direct" {
		kind = "direct"
	}
	for _, p := range c.Peers {
		Eventually(c.t, 30*time.Second, func() error { return p.PinnedOn(cid, len(c.Peers)) })
		answer, err := p.RPC("pin/ls", cid, "type="+kind)
		if err != nil {
			c.t.Errorf("pin/ls on %s: %s, %v, want %s pinned as %s", p.Name, answer, err, cid, kind)
		}
	}
}

// A new pin request for a CID replaces all options of the old one.
func testRepinReplacesFields(t *testing.T, c *Cluster) {
	cid := c.Peers[0].mustAdd(t, []byte("pinned twice"), "")
	first := pinSpec{name: "first", meta: map[string]string{"k": "v"},
		expiry: time.Now().Add(time.Hour).UTC().Truncate(time.Second)}
	for _, spec := range []pinSpec{first, {name: "second"}, {}} {
		c.must(c.Peers[1].Do("POST", "/pins/"+cid+"?"+spec.query()))
		for _, p := range slices.Backward(c.Peers) {
			pin, err := p.Allocation(cid)
			if err == nil {
				err = spec.check(pin)
			}
			if err != nil {
				t.Errorf("pin on %s after a new request: %v", p.Name, err)
			}
		}
	}
	c.Acked(cid)
}
