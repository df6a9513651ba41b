package itest

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// bootstrapAddr returns an address for the list of bootstrap peers. No node listens there.
func bootstrapAddr(port int) string {
	return fmt.Sprintf(
		"/ip4/127.0.0.1/tcp/%d/p2p/12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA", port)
}

// kuboConfig returns the path of kubo's configuration file.
func (p *Peer) kuboConfig() string { return filepath.Join(p.dir, "data", "ipfs", "config") }

// sharedSettings returns the settings of a peer's node that are the same on all peers.
func (p *Peer) sharedSettings(t testing.TB) map[string]any {
	t.Helper()
	raw := testkit.ReadFile(t, p.kuboConfig())
	var conf map[string]any
	if err := json.Unmarshal(raw, &conf); err != nil {
		t.Fatalf("decode %s: %v", p.kuboConfig(), err)
	}
	for _, own := range []string{"Identity", "Addresses"} {
		delete(conf, own)
	}
	return conf
}

// checkEqualSettings waits until all peers have the same shared settings.
func (c *Cluster) checkEqualSettings() {
	c.t.Helper()
	Eventually(c.t, 20*time.Second, func() error {
		var first string
		for _, p := range c.Peers {
			raw, err := json.Marshal(p.sharedSettings(c.t))
			switch {
			case err != nil:
				return err
			case first == "":
				first = string(raw)
			case first != string(raw):
				return fmt.Errorf("%s has\n%s\nthe first peer has\n%s", p.Name, raw, first)
			}
		}
		return nil
	})
}

// A request through the balancer sees the settings that the one before has changed.
func TestSettingsThroughBalancer(t *testing.T) {
	t.Parallel()
	pairs := testkit.Scaled(24, 1000)
	c := Start(t)
	b := c.Balance()
	ask := func(command string, args ...string) string {
		t.Helper()
		body, err := b.RPC(command, args...)
		if err != nil {
			t.Fatal(err)
		}
		return body
	}
	visible, began := 0, time.Now()
	for n := range pairs {
		var answer, want string
		switch name := fmt.Sprintf("service.%d/x", n); n % 4 {
		case 0:
			want = fmt.Sprintf(`"Value":"/ipfs/%d"`, n)
			ask("config", "Gateway.RootRedirect", fmt.Sprint("/ipfs/", n))
			answer = ask("config", "Gateway.RootRedirect")
		case 1:
			want = bootstrapAddr(n + 1)
			ask("bootstrap/add", bootstrapAddr(n+1))
			answer = ask("bootstrap/list")
		case 2:
			want = name
			ask("pin/remote/service/add", name, "http://127.0.0.1:9", "key")
			answer = ask("pin/remote/service/ls")
		default:
			want = fmt.Sprintf(`"CidVersion":%d`, n/4%2)
			ask("config/profile/apply", []string{"legacy-cid-v0", "unixfs-v1-2025"}[n/4%2])
			answer = ask("config/show")
		}
		if strings.Contains(answer, want) {
			visible++
		} else {
			t.Errorf("after change %d the answer lacks %s: %s", n, want, answer)
		}
	}
	t.Logf("%d of %d changes visible at once, %s each", visible, pairs,
		(time.Since(began) / time.Duration(pairs)).Round(time.Millisecond))
	c.checkEqualSettings()

	// A request to a selected peer changes the shared settings too.
	if _, err := c.Peers[1].NodeRPC("config", "Gateway.NoFetch", "true", "bool=true"); err != nil {
		t.Error(err)
	}
	for _, p := range c.Peers {
		if got, err := p.NodeRPC("config", "Gateway.NoFetch"); err != nil ||
			!strings.Contains(got, "true") {
			t.Errorf("Gateway.NoFetch on %s: %s, %v, want true", p.Name, got, err)
		}
	}
	out := IPFS(t, "--api", Multiaddr(b.API), "config", "--json", "Import.CidVersion", "1") +
		IPFS(t, "--api", Multiaddr(b.API), "config", "Import.CidVersion")
	if strings.TrimSpace(out) != "1" {
		t.Errorf("Import.CidVersion with the stock client: %q, want 1", out)
	}
}

// Changed settings apply after a restart, on a peer that was down meanwhile and on a new one.
func TestSettingsOutliveRestarts(t *testing.T) {
	t.Parallel()
	c := Start(t)
	away := c.Others(c.Leader())[0]
	if _, err := away.RPC("pubsub/ls"); err == nil {
		t.Fatal("pubsub is enabled by default")
	}
	c.Stop(away)
	c.must(c.Leader().RPC("config", "Pubsub.Enabled", "true", "bool=true"))
	c.RestartReady(away)
	if got, err := away.RPC("config", "Pubsub.Enabled"); err != nil || !strings.Contains(got, "true") {
		t.Errorf("Pubsub.Enabled on the peer that was down: %s, %v, want true", got, err)
	}

	c.KillAll(c.Peers...)
	c.RestartReady(c.Peers...)
	c.Restart(c.prepare("peer4", 0, 1, 2))
	c.AwaitReady(c.Peers...)
	for _, p := range c.Peers {
		if got, err := p.RPC("config", "Pubsub.Enabled"); err != nil || !strings.Contains(got, "true") {
			t.Errorf("Pubsub.Enabled on %s: %s, %v, want true", p.Name, got, err)
		}
		_, err := p.RPC("pubsub/ls")
		// A node applies this setting when it starts, and peer4 has received it afterwards.
		if running := p.Name != "peer4"; running != (err == nil) {
			t.Errorf("pubsub/ls on %s: %v; want success: %t", p.Name, err, running)
		}
	}
	c.checkEqualSettings()
}

// Secrets in settings are in the clear only in kubo's configuration file.
func TestSecretSettingsAreSealed(t *testing.T) {
	t.Parallel()
	const secret, token = "the-key-of-a-service", "bearer:the-secret-of-a-client"
	c := Start(t)
	c.must(c.Peers[0].RPC("pin/remote/service/add", "here", "http://127.0.0.1:9", secret))
	if _, err := c.Peers[1].RPC("config", "API.Authorizations", `{"x": {"AuthSecret": "`+token+
		`", "AllowedPaths": ["/"]}}`, "json=true"); err != nil {
		t.Fatal(err)
	}
	if shown, err := c.Peers[2].RPC("config/show"); err != nil || strings.Contains(shown, secret) ||
		strings.Contains(shown, token) {
		t.Errorf("config/show: %s, %v, want no secrets", shown, err)
	}
	c.checkEqualSettings()
	backup := filepath.Join(c.Dir, "pins.backup")
	if out, err := underlay(t, "backup", "--state-only", "--api", c.Peers[1].API, backup); err != nil {
		t.Fatalf("backup: %v: %s", err, out)
	}
	for _, p := range c.Peers {
		c.Stop(p) // flushes everything to the disk
	}
	files := testkit.FilesWith(t, c.Dir, map[string][]byte{"key": []byte(secret),
		"token": []byte(token)})
	found := make(map[string]bool)
	for _, file := range slices.Concat(files["key"], files["token"]) {
		found[file] = true
	}
	for _, p := range c.Peers {
		if !found[p.kuboConfig()] {
			t.Errorf("%s has no secrets in %s", p.Name, p.kuboConfig())
		}
		delete(found, p.kuboConfig())
		c.Restart(p)
	}
	c.As(strings.TrimPrefix(token, "bearer:")) // required from now on
	for path := range maps.Keys(found) {
		t.Errorf("%s has a secret in the clear", path)
	}
}
