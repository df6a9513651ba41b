package itest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

const noEffect = "a setting of kubo does not apply"

// setKubo runs "ipfs config --json" for each name and value.
func (p *Peer) setKubo(t *testing.T, pairs ...string) {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if _, err := p.post(p.API+"/api/v0/config?json=true&arg="+pairs[i]+"&arg="+
			url.QueryEscape(pairs[i+1]), ""); err != nil {
			t.Fatalf("set %s to %.40s: %v", pairs[i], pairs[i+1], err)
		}
	}
}

// awaitWarnings waits until a peer has logged warnings for exactly these settings, in this order.
func (p *Peer) awaitWarnings(t *testing.T, settings ...string) {
	t.Helper()
	Eventually(t, time.Minute, func() error {
		var got []string
		for line := range strings.Lines(p.log(t)) {
			if _, rest, ok := strings.Cut(line, "setting=ipfs."); ok && strings.Contains(line, noEffect) {
				got = append(got, strings.Fields(rest)[0])
			}
		}
		if fmt.Sprint(got) != fmt.Sprint(settings) {
			return fmt.Errorf("%s has warned of %v, want %v", p.Name, got, settings)
		}
		return nil
	})
}

// wantResponse checks the status and the lifetime of the gateway's response.
func (p *Peer) wantResponse(t *testing.T, path string, status int, cacheControl string) {
	t.Helper()
	impatient := http.Client{Timeout: 25 * time.Second} // below the default gateway.retrieval_timeout
	resp, err := impatient.Get(p.Gateway + path)
	testkit.Must(t, err)
	defer resp.Body.Close()
	if got := resp.Header.Get("Cache-Control"); resp.StatusCode != status || got != cacheControl {
		t.Errorf("%s: %s with %q, want %d with %q", path, resp.Status, got, status, cacheControl)
	}
}

// A setting of kubo applies, or every peer says that it does not.
func TestKuboSettingsApplyOrWarn(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "ipfs: {Version.AgentSuffix: north}"))
	first, other := c.Peers[0], c.Peers[1]
	var node struct{ ID, AgentVersion string }
	for _, asked := range []*Peer{first, other} { // the other has it from the identify protocol
		Eventually(t, time.Minute, func() error {
			text, err := asked.NodeRPC("id", strings.Fields(node.ID)...)
			if err != nil || json.Unmarshal([]byte(text), &node) != nil ||
				!strings.HasSuffix(node.AgentVersion, "/north") {
				return fmt.Errorf("id on %s: %s, %v", asked.Name, text, err)
			}
			return nil
		})
	}
	first.awaitWarnings(t)

	first.setKubo(t, "Datastore.GCPeriod", `"5m"`, "Gateway.RetrievalTimeout", `"1s"`,
		"Ipns.MaxCacheTTL", `"5s"`, "Gateway.MaxRequestDuration", `"-1s"`,
		"Datastore.BloomFilterSize", "1024")
	warned := []string{"Datastore.GCPeriod", "Gateway.MaxRequestDuration",
		"Datastore.BloomFilterSize"}
	for _, p := range c.Peers {
		p.awaitWarnings(t, warned...)
	}
	var stderr strings.Builder
	check := exec.Command(Underlay(t), "config", "--format=json", "--data-dir", other.dir+"/data",
		"--ipfs", "Internal.ShutdownTimeout=1m")
	check.Stderr = &stderr
	out, err := check.Output()
	for _, want := range append(warned, "set through the API", "use shutdown_timeout (flag --ipfs)") {
		if err != nil || !json.Valid(out) || !strings.Contains(stderr.String(), want) {
			t.Errorf("underlay config: %v, and the warnings should have %q:\n%s", err, want, &stderr)
		}
	}

	id, err := first.Add([]byte("news"), "")
	testkit.Must(t, err)
	c.Acked(id)
	text, err := first.post(first.API+"/api/v0/name/publish?ttl=24h&allow-offline=true&arg="+id, "")
	var published struct{ Name string }
	if err != nil || json.Unmarshal([]byte(text), &published) != nil {
		t.Fatalf("name publish: %s, %v", text, err)
	}
	c.Stop(other)
	c.RestartReady(other)
	warned = append(warned, warned...)
	other.awaitWarnings(t, warned...)
	for range 2 { // the second comes from memory
		other.wantResponse(t, "/ipns/"+published.Name, http.StatusOK, "public, max-age=5")
	}
	const absent = "/ipfs/bafkreia7c3wq2mxlr5b6dfh4kpzs2ytnj3uveg5o6ibhxq4lw7dmc2rfke"
	other.wantResponse(t, absent, http.StatusGatewayTimeout, "no-store")

	c.Reconfigure(other, "gateway", "retrieval_timeout", "30s")
	other.awaitWarnings(t, append(warned, "Gateway.RetrievalTimeout")...)
}

// Values that make no sense fail neither "ipfs config" nor the next start.
func TestOddKuboSettingsStopNothing(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "1")
	p := c.Peers[0]
	id, err := p.Add([]byte("still served"), "")
	testkit.Must(t, err)
	c.Acked(id)
	for _, v := range []struct{ duration, number, text string }{
		{`"0s"`, "0", `""`},
		{`"-1s"`, "-1", `"a\u0000\r\nb: \u202e/é"`},
		{`"2562047h"`, "9000000000000000", `"` + strings.Repeat("x", 5000) + `"`},
	} {
		p.setKubo(t, "Gateway.RetrievalTimeout", v.duration, "Gateway.MaxRequestDuration", v.duration,
			"Ipns.MaxCacheTTL", v.duration, "Gateway.MaxConcurrentRequests", v.number,
			"Version.AgentSuffix", v.text)
		c.Stop(p)
		c.RestartReady(p)
		p.wantResponse(t, "/ipfs/"+id, http.StatusOK, "public, max-age=29030400, immutable")
	}
}

// Kubo opens no repository with these settings. A peer starts with them, and they can be unset.
func TestSettingsOfKubosOldStoreStopNothing(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "1", "--config", settingsFile(t, "ipfs: {Datastore.Path: /blocks}"))
	p := c.Peers[0]
	p.setKubo(t, "Datastore.Type", `"leveldb"`)
	warned := []string{"Datastore.Path", "Datastore.Type"}
	p.awaitWarnings(t, warned...)
	c.Stop(p)
	c.RestartReady(p)
	p.awaitWarnings(t, append(warned, warned...)...)
	for _, change := range []struct{ from, to string }{{`"leveldb"`, `""`}, {`""`, `"s3"`}} {
		if text, err := p.NodeRPC("config", "Datastore.Type"); !strings.Contains(text, change.from) {
			t.Errorf("Datastore.Type is %s, %v; want %s", text, err, change.from)
		}
		p.setKubo(t, "Datastore.Type", change.to)
	}
}
