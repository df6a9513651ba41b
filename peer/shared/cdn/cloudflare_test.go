package cdn

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/cachetag"
	"github.com/underlay/underlay/internal/weburl"
	"github.com/underlay/underlay/test/cloudflaretest"
	"github.com/underlay/underlay/test/testkit"
)

// account is a zone with the stand-in for its API, on one simulated clock.
type account struct {
	*zone
	api *cloudflaretest.API

	mu      sync.Mutex
	elapsed time.Duration
	purged  []string
}

func newAccount(t *testing.T) *account {
	a, began := new(account), time.Now()
	now := func() time.Time { return began.Add(a.pass(0)) }
	a.api = cloudflaretest.Start(t, now, func(tags []string) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.purged = append(a.purged, tags...)
	})
	a.zone = newZone(Cloudflare{weburl.URL(a.api.URL), cloudflaretest.Zone, a.api.TokenFile})
	a.zone.now = now
	return a
}

// pass advances the clock, and returns the time since the start.
func (a *account) pass(d time.Duration) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.elapsed += d
	return a.elapsed
}

func (a *account) tags() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Sorted(slices.Values(a.purged))
}

// withTags returns entries with these numbers of tags, and all their tags.
func withTags(sizes ...int) (due []*pendingPurge, all []string) {
	for i, size := range sizes {
		var e staleEntry
		for j := range size {
			e.Tags = append(e.Tags, fmt.Sprint(i, "-", j))
		}
		due, all = append(due, &pendingPurge{entry: e}), append(all, e.Tags...)
	}
	slices.Sort(all)
	return due, all
}

// A backlog arrives whole, as fast as the limits allow, and without a refusal.
func TestCloudflareLimits(t *testing.T) {
	a := newAccount(t)
	due, want := withTags(1, 99, 100, 101, 2690, 3, 3, 3) // 30 calls
	for len(due) > 0 && a.pass(time.Second) < time.Hour {
		confirmed, err := a.send(t.Context(), due)
		testkit.Must(t, err)
		due = due[len(confirmed):]
	}
	if got := a.tags(); !slices.Equal(got, want) || a.pass(0) > 63*time.Second {
		t.Errorf("purged %d of %d tags in %s", len(got), len(want), a.pass(0))
	}
}

// When others have used up the calls, the zone waits as long as it is told, and loses no tag.
func TestCloudflareRetryAfter(t *testing.T) {
	a := newAccount(t)
	due, want := withTags(250)
	a.api.Exhaust()
	a.pass(5 * time.Second)
	if _, err := a.send(t.Context(), due); err == nil || !strings.Contains(err.Error(), "in 7s") {
		t.Fatalf("got %v, want a pause of 7s", err)
	}
	for len(due) > 0 && a.pass(time.Second) < time.Hour {
		confirmed, _ := a.send(t.Context(), due)
		due = due[len(confirmed):]
	}
	if got := a.tags(); !slices.Equal(got, want) || a.api.Limited() != 3 {
		t.Errorf("purged %d of %d tags, with %d refusals, want one for each call", len(got),
			len(want), a.api.Limited())
	}
}

func TestCloudflareFails(t *testing.T) {
	returns := func(status int, body string) func(*zone) {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		}))
		t.Cleanup(server.Close)
		return func(z *zone) { z.URL = weburl.URL(server.URL) }
	}
	for want, spoil := range map[string]func(*zone){
		"permission Cache Purge":      func(z *zone) { _ = os.WriteFile(z.TokenFile, []byte("old"), 0) },
		"read the token":              func(z *zone) { z.TokenFile += "-none" },
		"the zone is unknown":         func(z *zone) { z.Zone = strings.Repeat("f", 32) },
		"200 OK without success":      returns(200, `{"success":false,"errors":[]}`),
		"200 OK without the API's":    returns(200, "<html>a proxy</html>"),
		"502 Bad Gateway without":     returns(502, "<html>"),
		`error 1107 "no"`:             returns(200, `{"errors":[{"code":1107,"message":"no"}]}`),
		"rate limit (200 OK, error 1": returns(200, `{"errors":[{"code":1134}]}`),
		"retrying in 12s":             returns(429, ""),
		"token is refused (400":       returns(400, `{"errors":[{"code":6003}]}`),
	} {
		a := newAccount(t)
		spoil(a.zone)
		due, _ := withTags(1)
		if confirmed, err := a.send(t.Context(), due); len(confirmed) > 0 || err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("confirmed %d, with %v, want %q", len(confirmed), err, want)
		}
	}
}

// A failing hook neither holds up Cloudflare nor repeats its calls. The entry stays for the hook.
func TestHookAndCloudflare(t *testing.T) {
	t.Parallel()
	r, a := newRig(t), newAccount(t)
	r.accept(func(string) bool { return false })
	r.store("purge/c", storedBlog)
	p := New(Options{State: r.state, Hook: r.hook, Cloudflare: a.Cloudflare,
		Logger: slog.New(slog.DiscardHandler)})
	run := func() {
		for _, d := range slices.Concat(p.LeaderTasks(), p.LeaderTasks()) {
			_, _ = d.Do(r.ctx) // Health has the failures
		}
	}
	run()
	if v := p.Health(); v.Waiting != 1 || len(v.Failures) != 1 || v.Longest <= 0 {
		t.Errorf("while the hook fails: %+v", v)
	}
	want := union([]string{cachetag.OfName("blog")}, []string{cachetag.OfName("k51")})
	if got := a.tags(); !slices.Equal(got, want) {
		t.Errorf("Cloudflare has purged %v, want %v", got, want)
	}
	r.accept(nil)
	run()
	r.expect(blogCall)
	if v := p.Health(); v.Waiting != 0 || v.Failures != nil || len(a.tags()) != len(want) {
		t.Errorf("at the end: %+v, and Cloudflare has purged %v", v, a.tags())
	}
}

func TestChangedListsArePurged(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	p := &DenylistPurges{State: r.state, Logger: slog.New(slog.DiscardHandler)}
	p.Changed([]string{"b"})
	p.Changed([]string{"a"})
	ctx, cancel := context.WithCancel(t.Context())
	var serving sync.WaitGroup
	serving.Go(func() { _ = p.Serve(ctx) })
	defer serving.Wait()
	defer cancel()
	d := r.leader()
	testkit.Eventually(t, time.Minute, "the hook has the tags", func() bool {
		_, _ = d.Do(r.ctx)
		return slices.Contains(r.received(), `{"paths":[],"rules":[],"tags":["a","b"]}`)
	})
}

// A peer purges again if it may have served denied content after the rule's own purge.
func TestRulesThatComeLate(t *testing.T) {
	old := func(name string) api.DenyRule {
		return api.DenyRule{Rule: "/ipns/" + name + ".test", At: time.Now().Add(-ruleDelay)}
	}
	timely := api.DenyRule{Rule: "/ipfs/" + v0, At: time.Now().Add(time.Hour)}
	var many []api.DenyRule
	for i := range cachetag.MaxPerChange {
		many = append(many, old(fmt.Sprint(i)))
	}
	var l DenylistPurges
	for i, step := range []struct {
		rules  []api.DenyRule
		served bool
		want   []string
	}{
		{[]api.DenyRule{old("a")}, false, nil},
		{[]api.DenyRule{old("a"), timely}, true, nil},
		{[]api.DenyRule{old("a"), old("b")}, true, union(cachetag.OfRule(old("b").Rule), nil)},
		{many, true, []string{cachetag.All}},
	} {
		if l.Applied(step.rules, step.served); !slices.Equal(l.tags, step.want) {
			t.Errorf("step %d purges %.99v, want %v", i, l.tags, step.want)
		}
	}
}
