package itest

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/testkit"
)

// Three later pods that find only each other must not found a cluster. The first three do.
func TestOnlyTheFirstPodsFoundACluster(t *testing.T) {
	t.Parallel()
	c := prepareThree(t)
	namePods := func(first int) {
		for n, p := range c.Peers {
			p.flags = []string{"--cloud=kubernetes", fmt.Sprint("--name=underlay-", first+n)}
		}
	}
	namePods(3)
	for _, p := range c.Peers {
		c.Restart(p)
	}
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error {
			why := fmt.Sprint(health(p))
			if !strings.Contains(why, "waiting for a cluster to join") ||
				strings.Contains(why, "no answer") || !strings.Contains(why, "not_member") {
				return fmt.Errorf("%s: got %s, want it to reach the others and wait", p.Name, why)
			}
			return nil
		})
	}
	c.KillAll(c.Peers...)
	namePods(0)
	c.RestartReady(c.Peers...)
}

func TestNoTemporaryDirectory(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	t.Cleanup(c.close)
	p := c.prepare("peer1")
	p.env = []string{"TMPDIR=/nonexistent"}
	c.RestartReady(p)
	// The peer keeps a copy of this request, which is too large for its memory.
	c.must(p.Upload("files/write?arg=/file&create=true", testkit.RandomBytes(34<<20)))
}

// A Kubernetes service chooses a peer for each connection, not for each request. A leaving peer
// must therefore close its clients' connections, both before and after its removal.
func TestLeavingPeerClosesConnections(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "drain_delay: 4s\n"))
	p := c.Leader()
	// A follower learns of the drain only after it has acknowledged it.
	via := c.Peers[(slices.Index(c.Peers, p)+1)%len(c.Peers)]
	cid := c.add(p, []byte("hello"), "")
	client := http.Client{Timeout: 15 * time.Second}
	check := func(closes, refuses bool) (err error) {
		for _, request := range []string{"GET " + p.Gateway + "/ipfs/" + cid, "GET " + p.REST + "/pins",
			"POST " + p.API + "/api/v0/cat?arg=" + cid, "GET " + p.PSA + "/pins", "GET " + p.S3} {
			method, url, _ := strings.Cut(request, " ")
			r, _ := http.NewRequest(method, url, nil) // the URL is valid
			response, failure := client.Do(r)
			if failure != nil {
				return failure
			}
			response.Body.Close()
			if response.Close != closes ||
				(response.StatusCode == http.StatusServiceUnavailable) != refuses {
				err = errors.Join(err, fmt.Errorf("%s: %s, closed: %v", url, response.Status, response.Close))
			}
		}
		return err
	}
	c.must(nil, check(false, false))
	c.must(via.Do(http.MethodPost, via.API+"/peers/"+p.ID+"/drain"))
	var removing errgroup.Group
	removing.Go(func() error {
		_, err := via.Do(http.MethodDelete, via.API+"/peers/"+p.ID)
		return err
	})
	Eventually(t, time.Minute, func() error { return check(true, false) })
	c.must(nil, removing.Wait())
	c.awaitRemoved(p)
	Eventually(t, time.Minute, func() error { return check(true, true) })
	c.StopRemoved(p)
}
