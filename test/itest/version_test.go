package itest

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// A peer lets a holder fetch a new version. If it must become a holder itself, it needs the space.
func TestVersionThroughAPeerThatMustHoldIt(t *testing.T) {
	t.Parallel()
	c := startSharing(t, 3)
	old, err := c.Peers[0].AddTree(map[string][]byte{"large": testkit.Noise(4646, 3<<20)})
	if err != nil {
		t.Fatal(err)
	}
	pin, err := c.Peers[0].Allocation(old)
	if err != nil {
		t.Fatal(err)
	}
	outsider := c.Peers[slices.IndexFunc(c.Peers, func(p *Peer) bool {
		return p.ID != pin.Allocations[0].String() && p.ID != pin.Allocations[1].String()
	})]
	away := c.Others(outsider)[0]
	c.must(outsider.RPC("repo/gc"))
	c.awaitSizes(t, map[*Peer]int{outsider: 1 << 20})
	c.Stop(away)
	var next struct{ Hash string }
	update := func() error {
		added := outsider.mustPut(t, []byte("added"))
		patched, err := outsider.RPC("object/patch/add-link", old, "added", added,
			"allow-big-block=true") // kubo checks the size of the whole folder
		if err == nil {
			err = json.Unmarshal([]byte(patched), &next)
		}
		if err == nil {
			_, err = outsider.RPC("pin/update", old, next.Hash)
		}
		return err
	}
	Eventually(t, time.Minute, func() error {
		if outsider.reaches(3) == nil {
			return errors.New("the stopped peer is still connected")
		}
		return nil
	})
	if err := update(); err == nil || !strings.Contains(err.Error(), "choose holders") {
		t.Fatalf("an update that fits on one peer only: %v", err)
	}
	if _, err := outsider.Do(http.MethodGet, "/allocations/"+old); err != nil {
		t.Fatalf("the refused update has removed the earlier version: %v", err)
	}
	limitStorage(t, "100MB", outsider)
	Eventually(t, 30*time.Second, update)
	if err := outsider.hasDAG(next.Hash); err != nil {
		t.Error(err)
	}
	c.RestartReady(away)
}
