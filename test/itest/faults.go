package itest

import (
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// TimeLimit returns the limit for something that should be quick. The tight limit needs a quiet
// machine, so it applies only in `make bench-limits` and `make fault`. Otherwise the limit only
// separates a slow machine from a hang.
func TimeLimit(tight time.Duration) time.Duration {
	if testkit.FaultMode() || os.Getenv("UNDERLAY_TIMED") == "1" {
		return tight
	}
	return max(tight, 30*time.Second)
}

// As returns a client of the peer that sends a token with each request, or none if it is empty. It
// has only the peer's name and addresses, so other goroutines may use it while the peer restarts.
func (p *Peer) As(token string) *Peer {
	other := &Peer{Name: p.Name, Gateway: p.Gateway, API: p.API, REST: p.REST, PSA: p.PSA, S3: p.S3,
		http: p.newClient()}
	if token != "" {
		other.http.Transport = bearerTransport{other.http.Transport, token}
	}
	return other
}

// RPCOn is NodeRPC for the peer with this name or ID.
func (p *Peer) RPCOn(node, command string, args ...string) (string, error) {
	body, _, err := p.callNode(node, command, args...)
	return body, err
}

// Wipe empties the disk of a peer that has ended. After its restart it has a new ID.
func (c *Cluster) Wipe(p *Peer) {
	c.t.Helper()
	if err := os.RemoveAll(filepath.Join(p.dir, "data")); err != nil {
		c.t.Fatal(err)
	}
}

// AwaitID waits until a peer answers, and updates its ID.
func (c *Cluster) AwaitID(p *Peer) {
	c.t.Helper()
	Eventually(c.t, 3*time.Minute, func() error {
		status, err := p.consensus()
		if err != nil {
			return err
		}
		p.ID = status.ID
		return nil
	})
}

// Reconfigure changes a setting of a running peer. It does not wait until the peer has applied it.
func (c *Cluster) Reconfigure(p *Peer, section, name string, value any) {
	c.t.Helper()
	changeSettings(c.t, p, func(settings map[string]any) { set(settings, section, name, value) })
	if err := syscall.Kill(p.PID, syscall.SIGHUP); err != nil {
		c.t.Fatalf("send SIGHUP to %s: %v", p.Name, err)
	}
}
