package itest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// pinMissing pins the blocks of the texts "0", "1" and so on, which no node has.
func (p *Peer) pinMissing(count int) error {
	n := -1
	return p.PinMany(func() (string, bool) {
		n++
		return fmt.Sprintf(`{"cid": %q}`, missingCIDOf(fmt.Sprint(n))), n < count
	})
}

// Each way to ask for a pin again acts at once, although the pin's turn is minutes away.
func TestWaitingPinsAreRequestedAgain(t *testing.T) {
	t.Parallel()
	const dead, restored = 3000, 100
	var published sync.Map
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if text, found := published.Load(path.Base(r.URL.Path)); found {
			fmt.Fprint(w, text)
			return
		}
		http.NotFound(w, r)
	}))
	t.Cleanup(source.Close)
	c := NewManualCluster(t, "")
	p := c.Join("only", "--fetch-gateways", source.URL, "--backup-to", t.TempDir())
	u := c.shell()
	run := func(args ...string) { u.must(append([]string{"--api", p.API}, args...)...) }
	await := func(cids ...string) {
		Eventually(t, TimeLimit(10*time.Second), func() error {
			for _, cid := range cids {
				if err := p.PinnedOn(cid, 1); err != nil {
					return err
				}
			}
			return nil
		})
	}
	var saved []string
	for n := range restored {
		saved = append(saved, c.add(p, fmt.Append(nil, "saved ", n), "cid-version=1"))
	}
	run("backup")
	run(append([]string{"pin", "rm", "--wait"}, saved...)...)
	run("gc")
	c.must(nil, p.pinMissing(dead))

	n := dead / 2
	for name, request := range map[string]func(cid string){
		"pin recover":     func(cid string) { run("pin", "recover", cid) },
		"pin add":         func(cid string) { run("pin", "add", cid) },
		"in bulk":         func(cid string) { u.run(cid+"\n", "--api", p.API, "pin", "add", "-") },
		"kubo's pin add":  func(cid string) { c.must(p.RPC("pin/add", cid)) },
		"pinning service": func(cid string) { c.must(p.RequestPin(cid, "again")) },
		"adopt": func(cid string) {
			published.Delete(cid)
			file := filepath.Join(t.TempDir(), "content.car")
			c.must(nil, os.WriteFile(file, testkit.TextCAR(fmt.Sprint(n)), 0o600))
			run("adopt", "--patience=20s", file)
		},
	} {
		n++
		cid := missingCIDOf(fmt.Sprint(n))
		t.Log(name) // names a failure
		published.Store(cid, fmt.Sprint(n))
		request(cid)
		await(cid)
	}
	run("restore", "--missing", "--yes")
	await(saved...)
}

// The caution after a replaced disk ends with the content that exists, not with the searches.
func TestReplacedDiskBesideUnavailablePins(t *testing.T) {
	t.Parallel()
	c := Start(t)
	first, replaced := c.Peers[0], c.Peers[2]
	c.must(nil, first.pinMissing(testkit.Scaled(800, 50_000)))
	cid := first.mustAdd(t, testkit.RandomBytes(1<<20), "")
	c.Kill(replaced)
	c.Wipe(replaced)
	c.RestartReady(replaced)
	c.AwaitID(replaced)
	Eventually(t, time.Minute, func() error { return checkVoters(c.Peers...) })
	Eventually(t, time.Minute, func() error {
		for _, p := range c.Peers {
			if s, err := p.consensus(); err != nil || s.Caution != "" {
				return fmt.Errorf("%s has the caution %q: %v", p.Name, s.Caution, err)
			}
		}
		return nil
	})
	c.must(nil, first.PinnedOn(cid, 3))
}
