package itest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// A write through a follower has its request ID in the leader's log, and the leader's part in its
// trace.
func TestTheLeaderKnowsAForwardedRequest(t *testing.T) {
	t.Parallel()
	c, traces := startTraced(t)
	leader := c.Leader()
	leader.setLevel(t, "underlay/consensus", "debug")
	follower := c.Others(leader)[0]
	const id, trace, client = "forwarded-1", "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
	block := follower.mustPut(t, []byte("forwarded"))
	req, err := http.NewRequest(http.MethodPost, follower.API+"/api/v0/pin/add?arg="+block, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("X-Request-Id", id)
	req.Header.Set("Traceparent", "00-"+trace+"-"+client+"-01")
	resp, err := follower.http.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	if resp.Body.Close(); resp.StatusCode != http.StatusOK {
		t.Fatalf("pin/add through a follower: %s", resp.Status)
	}
	c.Acked(block)
	Eventually(t, 20*time.Second, func() error {
		for _, l := range leader.logged(t) {
			if ids, _ := l["request"].(string); l["logger"] == "underlay/consensus" &&
				slices.Contains(strings.Fields(ids), id) {
				return nil
			}
		}
		return fmt.Errorf("the log of %s does not mention the request %s, which it has committed",
			leader.Name, id)
	})
	want := []string{leader.Name + " replicate", follower.Name + " propose", follower.Name + " commit",
		follower.Name + " POST /api/v0/pin/add", "client"}
	Eventually(t, 20*time.Second, func() error {
		spans := make(map[string]RecordedSpan)
		for _, s := range traces.Spans(trace) {
			spans[s.ID] = s
		}
		var path []string
		for _, s := range spans {
			if s.Name != "replicate" {
				continue
			}
			for ; s.ID != ""; s = spans[s.Parent] { // up to the client's span, which is not recorded
				path = append(path, s.Peer+" "+s.Name)
				if s.Parent == client {
					path = append(path, "client")
				}
			}
		}
		// Kubo has further spans in between.
		ours := slices.DeleteFunc(slices.Clone(path), func(step string) bool {
			return !slices.Contains(want, step)
		})
		if !slices.Equal(ours, want) {
			return fmt.Errorf("spans above the leader's: %q, want %q", path, want)
		}
		return nil
	})
}
