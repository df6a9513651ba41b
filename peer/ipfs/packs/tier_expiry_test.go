package packs

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/test/testkit/storetest"
)

// answerForRules lets a handler, unless it is nil, answer the requests for a bucket's rules.
func answerForRules(bucket *storetest.Store, answer http.HandlerFunc) {
	bucket.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		asked := answer != nil && r.URL.Query().Has("lifecycle")
		if asked {
			answer(w, r)
		}
		return asked
	})
}

// withRule returns a serving store whose bucket has a rule, and some full packs.
func withRule(t *testing.T, p storetest.Provider, rule storetest.Rule,
	answer http.HandlerFunc) *coldDisk {
	bucket := storetest.New(p)
	bucket.SetRule(rule)
	answerForRules(bucket, answer)
	d := &coldDisk{t: t, dir: t.TempDir(), place: bucketPlace(bucket), bucket: bucket}
	d.free.Store(1)
	serve(t, d.start())
	put(t, d.Store, Kept, blocks(t, 1, testPack, testPack, testBlock)...)
	time.Sleep(time.Minute)
	return d
}

func TestFilesStayWhileObjectsWouldExpire(t *testing.T) {
	denied, broken := oddAnswers()["403"], oddAnswers()["500"]
	aws, google, ceph := storetest.AWS(), storetest.Google(), storetest.Ceph()
	const current, old = storetest.ExpireCurrent, storetest.ExpireOldVersions
	const expires = "deletes objects after a time"
	for name, c := range map[string]struct {
		provider storetest.Provider
		rule     storetest.Rule
		answer   http.HandlerFunc
		failure  string // empty: the files go
	}{
		"AWS's header":                 {aws, current, denied, expires},
		"Google's header":              {google, current, denied, expires},
		"Google's old versions":        {google, old, nil, ""},
		"Ceph without a header":        {ceph, current, nil, expires},
		"Ceph's wrong header":          {ceph, old, nil, ""},
		"Ceph's header, hidden rules":  {ceph, old, denied, expires},
		"a key without the permission": {aws, old, denied, ""},
		"a short failure":              {aws, old, broken, "lifecycle rules"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := withRule(t, c.provider, c.rule, c.answer)
				status, goes := d.status(), c.failure == ""
				if (d.cold.sum().cold > 0) != goes || d.Tier().Draining() != goes ||
					status.Expires != (c.failure == expires) ||
					!goes && (status.Failure == nil || !strings.Contains(status.Failure.Error(), c.failure)) {
					t.Errorf("%+v", status)
				}
				d.bucket.Intercept(nil)
				d.bucket.SetRule(old)
				time.Sleep(5 * time.Minute)
				if status := d.status(); d.cold.sum().cold == 0 || status.Failure != nil {
					t.Errorf("after the repair: %+v", status)
				}
			})
		})
	}
}

// oddAnswers are what some provider may always say when it is asked for its rules. The
// tests of package folder sort many more into these kinds.
func oddAnswers() map[string]http.HandlerFunc {
	with := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		}
	}
	return map[string]http.HandlerFunc{
		"nothing": with(200, ""),
		"403":     with(403, "<Error><Code>AccessDenied</Code></Error>"),
		"500":     with(500, "<Error><Code>InternalError</Code></Error>"),
		"silence": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	}
}

// requestsADay returns the rate of an idle store, once it has got used to its provider.
func (d *coldDisk) requestsADay() int {
	time.Sleep(10 * time.Minute)
	before := d.bucket.Requests()
	time.Sleep(time.Hour / 2)
	return 48 * int(d.bucket.Requests()-before)
}

func TestProviderThatShowsNoRules(t *testing.T) {
	for name, answer := range oddAnswers() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := withRule(t, storetest.Ceph(), storetest.NoRule, answer)
				time.Sleep(4 * time.Minute)
				if status := d.status(); d.cold.sum().cold == 0 || status.Failure != nil {
					t.Fatalf("the files stay: %+v", status)
				}
				d.bucket.Intercept(nil)
				d.bucket.SetRule(storetest.ExpireCurrent)
				time.Sleep(time.Hour + 2*time.Minute)
				if !d.status().Expires {
					t.Fatalf("an idle store misses a new rule: %+v", d.status())
				}
				answerForRules(d.bucket, answer)
				cold := d.cold.sum().cold
				put(t, d.Store, Kept, blocks(t, 2, testPack, testPack)...)
				if n := d.requestsADay(); n > 4000 || !d.status().Expires || d.cold.sum().cold != cold {
					t.Errorf("after a known rule, %d requests a day: %+v", n, d.status())
				}
			})
		})
	}
}

func TestIdleStoreWithAnExpiryAsksLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// A large store needs the rest of its 5,000 requests for listings.
		if n := withRule(t, storetest.AWS(), storetest.ExpireCurrent, nil).requestsADay(); n > 4000 {
			t.Errorf("%d requests a day", n)
		}
	})
}
