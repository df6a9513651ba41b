package itest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// reload changes the settings file of a peer and sends SIGHUP. It waits until the log has a text.
func reload(t *testing.T, p *Peer, logged string, change func(settings map[string]any)) {
	t.Helper()
	before := len(p.log(t))
	changeSettings(t, p, change)
	if err := syscall.Kill(p.PID, syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	Eventually(t, 20*time.Second, func() error {
		if log := p.log(t)[before:]; !strings.Contains(log, logged) {
			return fmt.Errorf("the log after SIGHUP does not contain %q: %s", logged, log)
		}
		return nil
	})
}

// reloadingPeer is a peer whose settings change while it serves content.
type reloadingPeer struct {
	t       *testing.T
	p       *Peer
	page    string // URL
	content []byte
	dir     string // has the files that the settings name
}

func startReloading(t *testing.T, c *Cluster) reloadingPeer {
	t.Helper()
	r := reloadingPeer{t, c.Peers[1], "", testkit.Noise(1, 4096), t.TempDir()}
	cid := c.add(r.p, r.content, "cid-version=1")
	r.page = r.p.Gateway + "/ipfs/" + cid
	return r
}

// expect waits until a request with a token has a status. Paths belong to the REST API.
func (r reloadingPeer) expect(url, token string, want int) {
	r.t.Helper()
	Eventually(r.t, TimeLimit(10*time.Second), func() error { // denylists are read a little later
		got, err := r.p.Try(http.MethodGet, url, token)
		if err == nil && got != want {
			err = fmt.Errorf("%s: status %d, want %d", url, got, want)
		}
		return err
	})
}

// write writes a file for the settings.
func (r reloadingPeer) write(name, text string) (file string) {
	r.t.Helper()
	file = filepath.Join(r.dir, name)
	testkit.WriteFile(r.t, file, text)
	return file
}

// After SIGHUP a peer applies changes of its settings and of the files that they name, without an
// interruption. It logs which ones need a restart, and ignores invalid settings.
func TestSettingsAreReadAgain(t *testing.T) {
	t.Parallel()
	c := Start(t)
	r := startReloading(t, c)
	r.nameGateway(c)
	long, v := r.page+"?"+strings.Repeat("q", 200), startVisitors(t, 4, 20*time.Millisecond,
		r.page, r.content)
	r.expect(long, "", http.StatusOK)
	r.expect("/id", "", http.StatusOK)
	first, second := strings.Repeat("first", 8), strings.Repeat("second", 8)
	reload(t, r.p, "need a restart", func(s map[string]any) {
		set(s, "gateway", "max_path_length", 200)
		set(s, "api", "admin_token_file", r.write("token", first))
		set(s, "log", "level", "debug")
		set(s, "", "name", "another")
	})
	expectLogged(t, r.p, "settings=[name]", 1)
	expectLogged(t, r.p, `changed="[gateway.max_path_length api.admin_token_file log.level]"`, 1)
	r.expect(long, "", http.StatusRequestURITooLong)
	r.expect("/id", "", http.StatusUnauthorized)
	r.expect("/id", first, http.StatusOK)
	r.expect("/readyz", "", http.StatusOK)

	r.write("token", second)
	reload(t, r.p, "that they name\" logger=underlay changed=[]", func(map[string]any) {})
	r.expect("/id", first, http.StatusUnauthorized)
	r.expect("/id", second, http.StatusOK)

	reload(t, r.p, "unknown setting", func(s map[string]any) {
		set(s, "gateway", "max_path_length", 8192)
		set(s, "api", "admin_token_file", "")
		set(s, "", "drain_delay", "soon")
		set(s, "", "nonsense", 1)
	})
	expectLogged(t, r.p, "are invalid; keeping the old ones", 2)
	r.expect(long, "", http.StatusRequestURITooLong)
	r.expect("/id", "", http.StatusUnauthorized)
	v.awaitSteps(50)
	v.stop()
	r.reset(c)
}

// nameGateway gives the peer another gateway, while a pin waits for a block that only that one has.
// The other peers get the block from this one.
func (r reloadingPeer) nameGateway(c *Cluster) {
	r.t.Helper()
	const pinned, visited = "pinned elsewhere", "visited elsewhere"
	texts := map[string]string{"/ipfs/" + testkit.BlockCID(pinned): pinned,
		"/ipfs/" + testkit.BlockCID(visited): visited}
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		_, _ = io.WriteString(w, texts[req.URL.Path])
	}))
	r.t.Cleanup(other.Close)
	c.must(r.p.RequestPin(testkit.BlockCID(pinned), ""))
	reload(r.t, r.p, "changed=[fetch.gateways]", func(s map[string]any) {
		set(s, "fetch", "gateways", []string{other.URL})
	})
	r.expect(r.p.Gateway+"/ipfs/"+testkit.BlockCID(visited), "", http.StatusOK)
	Eventually(r.t, time.Minute, func() error {
		return r.p.PinnedOn(testkit.BlockCID(pinned), len(c.Peers))
	})
}

// reset removes the admin token, denies the content and changes drain_delay.
func (r reloadingPeer) reset(c *Cluster) {
	r.t.Helper()
	_, path, _ := strings.Cut(r.page, "/ipfs/")
	r.write("x.deny", "/ipfs/"+path+"\n")
	reload(r.t, r.p, "that they name\" logger=underlay changed=", func(s map[string]any) {
		delete(s, "nonsense")
		set(s, "gateway", "denylist_dir", r.dir)
		set(s, "api", "admin_token_file", "")
		set(s, "", "drain_delay", "3s")
	})
	r.expect(r.page, "", http.StatusGone)
	r.expect("/id", "", http.StatusOK)
	began := time.Now()
	c.Stop(r.p)
	if took := time.Since(began); took < 3*time.Second {
		r.t.Errorf("%s stopped after %s, want at least the new drain_delay of 3 s", r.p.Name, took)
	}
	c.RestartReady(r.p)
}
