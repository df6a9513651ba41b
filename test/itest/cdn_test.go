package itest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// A CDN in front of three gateways requests immutable content once and caches no errors. It updates
// names after their TTL, and drops denied content.
func TestCDN(t *testing.T) {
	t.Parallel()
	cdn, hook := NewCDN(t)
	token := testkit.TempFile(t, "token", cdnToken+"\n")
	c := Start(t, "--config", settingsFile(t, fmt.Sprintf("gateway:\n  purge_url: %s\n  "+
		"purge_token_file: %s\n", hook, token)))
	cdn.Serve(c.Peers)
	add := func(content string) string {
		return "/ipfs/" + c.add(c.Peers[0], []byte(content), "cid-version=1")
	}

	kept, denied := add("kept for ever"), add("denied later")
	cdn.expectCached(t, kept, denied)
	cdn.expectNoCachedErrors(t, kept)
	cdn.expectNameUpdates(t, c)

	if _, err := c.Peers[1].post("/deny", fmt.Sprintf(`{"rule":%q,"reason":"test"}`,
		denied)); err != nil {
		t.Fatal(err)
	}
	Eventually(t, 20*time.Second, func() error {
		if status, _, _ := cdn.get(t, denied); status != 410 {
			return fmt.Errorf("denied content: status %d, want 410", status)
		}
		return nil
	})
	isName := func(path string) bool { return strings.HasPrefix(path, "/ipns/") }
	if !slices.Equal(slices.DeleteFunc(cdn.Purged(), isName), []string{denied}) || cdn.refused > 0 {
		t.Errorf("purged %v, want only %s; %d purges had a wrong token", cdn.Purged(), denied,
			cdn.refused)
	}
	for range 3 {
		if status, _, cached := cdn.get(t, denied); status != 410 || cached {
			t.Errorf("denied content: status %d, cached: %t, want 410 from the gateway", status, cached)
		}
	}
	if _, _, cached := cdn.get(t, kept); !cached {
		t.Error("the purge has removed other content from the CDN")
	}
	c.must(c.Peers[2].Do("DELETE", "/deny?rule="+denied))
	Eventually(t, TimeLimit(10*time.Second), func() error {
		if status, body, _ := cdn.get(t, denied); status != 200 || body != "denied later" {
			return fmt.Errorf("allowed again: status %d, %q, want 200", status, body)
		}
		return nil
	})
}

func (d *CDN) get(t *testing.T, path string) (status int, body string, cached bool) {
	t.Helper()
	status, body, cached, err := d.Get(path)
	if err != nil {
		t.Fatal(err)
	}
	return status, body, cached
}

// expectCached checks that the CDN requests immutable content once, in each of its formats.
func (d *CDN) expectCached(t *testing.T, kept, denied string) {
	t.Helper()
	for _, path := range []string{kept, denied, kept + "?format=raw", kept + "?format=car"} {
		for i := range 9 {
			if status, _, cached := d.get(t, path); status != 200 || cached != (i > 0) {
				t.Errorf("%s, request %d: status %d, cached: %t, want 200 and %t", path, i, status,
					cached, i > 0)
			}
		}
		if n := d.OriginRequests(path); n != 1 {
			t.Errorf("%s: %d requests reached the gateways, want 1", path, n)
		}
	}
}

// expectNoCachedErrors checks that every request with an error reaches a gateway.
func (d *CDN) expectNoCachedErrors(t *testing.T, kept string) {
	t.Helper()
	for path, want := range map[string]int{
		"/ipfs/nonsense": 400, kept + "/below": 404, "/nothing": 404,
		kept + "?format=car&dag-scope=nonsense": 400, kept + "?format=dag-json": 406,
	} {
		for range 3 {
			if status, _, cached := d.get(t, path); status != want || cached {
				t.Errorf("%s: status %d, cached: %t, want %d from the gateway", path, status, cached, want)
			}
		}
		if n := d.OriginRequests(path); n != 3 {
			t.Errorf("%s: %d requests reached the gateways, want 3", path, n)
		}
	}
}

// expectNameUpdates checks that the CDN serves the new content of a name after the TTL of its
// record.
func (d *CDN) expectNameUpdates(t *testing.T, c *Cluster) {
	t.Helper()
	var name string
	for i, content := range []string{"first", "second"} {
		cid := c.add(c.Peers[i], []byte(content), "cid-version=1")
		name = c.Peers[i].keyCommand(t, "name/publish", "/ipfs/"+cid, "ttl=2s", "allow-offline=true").Name
		Eventually(t, 20*time.Second, func() error {
			status, body, _, err := d.Get("/ipns/" + name)
			if err == nil && (status != 200 || body != content) {
				err = fmt.Errorf("name in the CDN: status %d, %q, want %q", status, body, content)
			}
			return err
		})
	}
	Eventually(t, 20*time.Second, func() error {
		_, _, cached, err := d.Get("/ipns/" + name)
		if err == nil && !cached {
			err = errors.New("the CDN does not cache the name within its TTL")
		}
		return err
	})
}
