package itest

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A new peer with another secret ends within seconds. The others still name the secret as the
// cause: before the cluster is founded, and when the peer is at a member's address.
func TestAnotherSecretIsNamed(t *testing.T) {
	t.Parallel()
	c := prepareThree(t)
	first, odd := c.Peers[0], c.Peers[2]
	named := c.clusterAddr(2) + " answered with another cluster secret"
	fail := func() { // repeated as by systemd, until the first peer has met it
		before := len(first.log(t))
		Eventually(t, 2*time.Minute, func() error {
			code, out := daemon(t, "--config", filepath.Join(odd.dir, "underlay.yaml"),
				"--data-dir", t.TempDir(), "--cluster-peers", c.clusterAddr(0),
				"--cluster-secret", strings.Repeat("5a", 32))
			if code != 1 {
				return fmt.Errorf("got the exit code %d, want 1:\n%s", code, out)
			}
			return errors.Join(contains(out, "secrets differ"),
				contains(string(first.log(t)[before:]), "secrets differ"))
		})
	}

	c.Restart(first)
	c.Restart(c.Peers[1])
	c.awaitStatus("have 2; no answer from " + c.clusterAddr(2))
	fail()
	c.awaitStatus("have 2; " + named)
	for _, path := range []string{"/readyz", "/health", "/overview", "/ui/"} {
		_, body, err := first.tryBody(http.MethodGet, first.API+path, "")
		if err := errors.Join(err, contains(string(body), named)); err != nil {
			t.Errorf("%s: %v", path, err)
		}
		for _, wrong := range []string{"Everything works", "recover-majority", "no answer from"} {
			if strings.Contains(string(body), wrong) {
				t.Errorf("%s says %q:\n%s", path, wrong, body)
			}
		}
	}
	c.Restart(odd)
	c.AwaitReady(c.Peers...)

	c.Stop(odd)
	fail()
	c.awaitStatus(named)
	page, err := first.Do(http.MethodGet, first.API+"/ui/")
	c.must(nil, errors.Join(err, contains(string(page), named)))
	c.RestartReady(odd)
	Eventually(t, time.Minute, func() error {
		texts, err := first.alerts()
		if strings.Contains(fmt.Sprint(texts), "secret") {
			return fmt.Errorf("got the alerts %q, want none about a secret", texts)
		}
		return err
	})
}
