package itest

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// startBehindNginx starts three peers and nginx, each on a host of its own. nginx's host, which is
// the last one, has the kernel's settings from the comment of the shipped file.
func startBehindNginx(t *testing.T) (c *netCluster, front *Peer) {
	c = prepareOn(t, 3, uplink{}, uplink{}, uplink{})
	host := c.net.addHost(uplink{})
	n := shippedNginx{host: nginxHost{enter: []string{"nsenter", "--net=" + string(host.inside)},
		dial: host.inside.Dial}}
	for i, p := range c.Peers {
		changeSettings(t, p, func(s map[string]any) {
			set(s, "gateway", "listen", "0.0.0.0:8080")
			set(s, "gateway", "trusted_proxies", []string{host.ip4()})
			set(s, "api", "listen", "0.0.0.0:9095")
			set(s, "api", "admin_token", adminToken)
			set(s, "s3", "listen", "0.0.0.0:9098")
		})
		url := "http://" + c.net.hosts[i].ip4()
		p.Gateway, p.API, p.S3 = url+":8080", url+":9095", url+":9098"
	}
	c.As(adminToken)
	c.start()
	settings := regexp.MustCompile(`(?m)^# +net\.ipv4\.(\w+)=(\d+)$`)
	for _, setting := range settings.FindAllStringSubmatch(shippedNginxFile(t), -1) {
		c.net.shell(host.inside, "echo %s >/proc/sys/net/ipv4/%s", setting[2], setting[1])
	}
	n.peers = c.Peers
	return c, n.start(t)
}

// followEvents opens n streams of events. The channel gets the end of each.
func followEvents(t *testing.T, front *Peer, n int) <-chan error {
	ended := make(chan error, n)
	patient := &http.Client{Transport: front.http.Transport}
	for range n {
		resp, err := patient.Get(front.API + "/events")
		testkit.Must(t, err)
		t.Cleanup(func() { _ = resp.Body.Close() }) // ends the goroutine
		if resp.StatusCode != http.StatusOK {
			t.Fatalf("follow the events: %s", resp.Status)
		}
		go func() {
			_, err := io.Copy(io.Discard, resp.Body)
			ended <- err
		}()
	}
	return ended
}

// A host drops all packets. New requests go to the others, and a running one ends with an error.
func TestNginxWithAnUnpluggedHost(t *testing.T) {
	t.Parallel()
	c, front := startBehindNginx(t)
	steps := useThrough(t, front)
	ended := followEvents(t, front, len(c.Peers)) // nginx takes the peers in turn
	lost := c.net.hosts[slices.Index(c.Peers, c.Others(c.Leader())[0])]
	c.net.shell(c.net.core, `nft 'add rule inet net wall iifname %s drop
		add rule inet net wall oifname %[1]s drop'`, lost.device())
	for name, step := range steps {
		for n := range len(c.Peers) {
			if err := step(n); err != nil {
				t.Errorf("%s %d: %v", name, n, err)
			}
		}
	}
	Eventually(t, 2*time.Minute, func() error {
		if len(ended) == 0 {
			return fmt.Errorf("the stream from %s hangs", lost.ip4())
		}
		return nil
	})
	if err := <-ended; err == nil || len(ended) > 0 {
		t.Errorf("a stream has ended with %v, and %d more; want only one, aborted", err, len(ended))
	}
	c.net.heal()
	c.AwaitReady(c.Peers...)
	for _, e := range (auditScene{Cluster: c.Cluster}).entriesAfter(t, "", 0) {
		if strings.HasPrefix(e.What, "pin ") &&
			(e.From != c.net.hosts[len(c.Peers)].ip4() || e.Client != "127.0.0.1") {
			t.Errorf("want the addresses of nginx and of its client in %+v", e)
		}
	}
}
