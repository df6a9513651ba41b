package sitescli

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

// A script needs --yes for facts and for a failed check, but not for a guess.
func TestPublishInAScript(t *testing.T) {
	const (
		root      = "bafybeigdyrzt5sfp7udm7hu76uh7y26nf3efuylqabf3oclgtqy55fbzdi"
		fails     = `{"code":500,"message":"the disk has failed"}`
		protected = `[{"file":"_headers","line":2,"kind":"unprotected","breaks":true}]`
	)
	for _, c := range []struct {
		gone, warnings, flags string
		published             bool
	}{
		{"null", "[]", "", true},
		{"null", protected, "", false},
		{"null", protected, "--preview", false},
		{"null", protected, "--yes", true},
		{"null", `[{"kind":"unreadable_rules","breaks":true}]`, "", false},
		{"null", `[{"kind":"other_project","breaks":true}]`, "", true},
		{"null", fails, "", false},
		{"null", fails, "--preview", true},
		{"null", fails, "--yes", true},
		{"{}", "[]", "", false},
		{"{}", "[]", "--yes", true},
	} {
		var published atomic.Bool
		_, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/names/shop/check" {
				if c.warnings == fails {
					w.WriteHeader(http.StatusInternalServerError)
				}
				fmt.Fprint(w, c.warnings)
				return
			}
			if r.Method == http.MethodPost && r.URL.Path == "/names/shop" {
				published.Store(r.URL.Query().Has("force") == (c.flags == "--yes"))
			}
			fmt.Fprintf(w, `{"label":"shop","gone":%s,"versions":[{"cid":%q}]}`, c.gone, root)
		}, strings.Fields("publish --name=shop "+root+" "+c.flags)...)
		if published.Load() != c.published || (code == 0) != c.published ||
			strings.Contains(stderr, "--yes") == c.published {
			t.Errorf("%+v: published: %t, exit code %d, %q", c, published.Load(), code, stderr)
		}
	}
}
