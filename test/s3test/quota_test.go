package s3test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/itest"
)

const versioned = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"

// laterQuota frees content that is larger than a later quota. Another object has the same content,
// so each request changes a pin instead of removing it.
func laterQuota(t *testing.T, c *cluster, _ user) {
	u, content := c.newUser(t, "--for", "early"), strings.Repeat("early", 200)
	for _, bucket := range []string{"early", "early-versions", "early-parts", "early-other"} {
		c.do(t, u, "PUT /"+bucket, "")
	}
	c.do(t, u, "PUT /early-versions?versioning", versioned)
	for _, key := range []string{"early/kept", "early/one", "early/many", "early/less", "early/old",
		"early-versions/a", "early-versions/b", "early-other/only"} {
		c.do(t, u, "PUT /"+key, content)
	}
	version := element(c.do(t, u, "GET /early-versions?versions", ""), "VersionId")
	upload := func(key string) string {
		at := key + "?uploadId=" + element(c.do(t, u, "POST "+key+"?uploads", ""), "UploadId")
		c.do(t, u, "PUT "+at+"&partNumber=1", content)
		return at
	}
	aborted, replaced := upload("/early/aborted"), upload("/early/replaced")
	upload("/early-parts/unfinished")
	must(c.api.ChangeAccount(t.Context(), "early", api.AccountRequest{MaxBytes: api.Limit(100)}))(t)

	for _, r := range []struct{ line, body string }{
		{"DELETE /early/one", ""},
		{"DELETE /early-other/only", ""},
		{"POST /early?delete", "<Delete><Object><Key>many</Key></Object></Delete>"},
		{"DELETE /early-versions/b", ""}, // adds a marker
		{"DELETE /early-versions/a?versionId=" + version, ""},
		{"DELETE " + aborted, ""},
		{"PUT " + replaced + "&partNumber=1", "less"},
		{"PUT /early/less", "less"},
		{"DELETE /early-parts", ""},
	} {
		c.do(t, u, r.line, r.body)
	}
	status(t, "other content", c.request(t, u, "PUT /early/more", content+"more"), "507")
	must(expire(t, u, new("early"), "old"))(t)
	itest.Eventually(t, 30*time.Second, func() error {
		if !strings.HasPrefix(c.request(t, u, "GET /early/old", ""), "404") {
			return errors.New("the object has not expired")
		}
		return nil
	})
	c.do(t, u, "PUT /early/new", "what is left of the quota is still free")
	c.do(t, u, "PUT /early/shrinks", strings.Repeat("s", 40))
	must(c.api.ChangeAccount(t.Context(), "early", api.AccountRequest{MaxBytes: api.Limit(10)}))(t)
	c.do(t, u, "PUT /early/shrinks", strings.Repeat("s", 30)) // less, but more than the quota
	status(t, "more again", c.request(t, u, "PUT /early/shrinks", strings.Repeat("s", 35)), "507")
	same(t, "the other object", c.request(t, u, "GET /early/kept", ""), "200 "+content)
}
