package console_test

import (
	"net/url"
	"strings"
	"testing"
)

// The other credentials of an account are named before a revocation, and after it.
func TestRevokeNamesRemainingCredentials(t *testing.T) {
	api := &clusterAPI{t: t, answers: map[string]string{
		"GET /access/tokens": `[{"id": "77", "name": "ci", "scopes": ["add"], "account": "token 77"}]`,
		"GET /access/accounts": `[{"id": "token 77", "name": "ci",
			"credentials": ["s3 K1", "token 77"]}]`,
	}}
	c := newConsole(t, withLeader(api))
	page := get(c, "/ui/admin").Body.String()
	if !strings.Contains(page, "underlay s3 key rm K1") || strings.Contains(page, "token rm 77") ||
		!strings.Contains(page, `name="account" value="token 77"`) {
		t.Errorf("before: %s", page)
	}
	w := postForm(c, "/ui/admin/revoke", url.Values{"id": {"77"}, "account": {"token 77"}})
	api.answers = map[string]string{
		"GET /access/accounts": `[{"id": "token 77", "name": "ci", "credentials": ["s3 K1"]}]`}
	next, _, _ := strings.Cut(w.Header().Get("Location"), "#")
	if page := get(c, next).Body.String(); !strings.Contains(page, "underlay s3 key rm K1") {
		t.Errorf("after: %s", page)
	}
}
