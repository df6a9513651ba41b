package s3

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/feature/s3/shares"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/testkit"
)

// asOwner returns the context of the bucket's owner.
func (c caller) asOwner() context.Context {
	return authz.WithOwner(c.t.Context(),
		authz.Owner{Name: c.stored().Account, Confined: true})
}

func (c caller) withPrivateBucket(suffix string) caller {
	c = c.withNewBucket(suffix)
	testkit.Must(c.t, c.stored().SetKind(c.asOwner(), buckets.Private))
	return c
}

func (c caller) tryToShare(key string, lifetime time.Duration) (shares.Link, error) {
	b, ctx := c.stored(), c.asOwner()
	may, err := b.Permission(httptest.NewRequestWithContext(ctx, http.MethodPost, "/", nil))
	testkit.Must(c.t, err)
	return c.Shares().Create(ctx, b, may, key, lifetime)
}

func (c caller) share(key string) shares.Link {
	c.t.Helper()
	link, err := c.tryToShare(key, time.Hour)
	testkit.Must(c.t, err)
	return link
}

// visit requests the address of a link, as the gateway would.
func (c caller) visit(method, address string, headers ...string) response {
	r := httptest.NewRequestWithContext(c.t.Context(), method, address, nil)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	w := httptest.NewRecorder()
	c.Shares().ServeHTTP(w, r)
	return response{c.t, method + " " + address, w.Code, w.Header(), w.Body.String()}
}

func testShareContent(c caller) {
	c = c.withPrivateBucket("-private")
	c.put("a/digits", "0123456789", "Content-Type: text/plain")
	link := c.share("a/digits").Address
	etag := c.visit("GET", link).shows(200, "0123456789").is(200, "inline; filename=digits").
		header.Get("Etag")
	c.visit("HEAD", link).shows(200, "").is(200, "Content-Length: 10")
	c.visit("GET", link, "Range: bytes=2-4").shows(206, "234").is(206, "bytes 2-4/10")
	c.visit("GET", link, "Range: bytes=-2", "If-Range: "+etag).shows(206, "89")
	c.visit("GET", link, "Range: bytes=-2", `If-Range: "other"`).shows(200, "0123456789")
	c.visit("GET", link, "Range: bytes=0-1,4-5").shows(200, "0123456789")
	c.visit("GET", link, "Range: bytes=10-").is(416, "bytes */10")
	c.visit("GET", link+"&download=true").is(200, "attachment")
	c.visit("DELETE", link).is(405)
	path, _, _ := strings.Cut(link, "?")
	for _, wrong := range []string{path, path + "?token=", link + "A", link[:len(link)-1], shares.Path,
		strings.Replace(link, "?", "a?", 1), shares.Path + strings.Repeat("a", 24)} {
		c.visit("GET", wrong).is(404, "!digits")
	}
	c.put("empty", "")
	c.visit("GET", c.share("empty").Address).shows(200, "")
	for _, kind := range []string{"text/html", "image/svg+xml", "application/xhtml+xml", "text/xml",
		"text/javascript", "TEXT/HTML; a=b", "image/png, text/html", "multipart/x-mixed-replace"} {
		c.put("page.png", "<script>alert(1)</script>", "Content-Type: "+kind)
		c.visit("GET", c.share("page.png").Address).is(200, "Type: application/octet-stream",
			"attachment", "nosniff", "sandbox", "!allow-scripts")
	}
}

// Each of these changes ends a link, and the leader then removes it.
func testShareEnds(c caller) {
	for name, change := range map[string]func(caller, shares.Link){
		"revoked": func(c caller, link shares.Link) {
			testkit.Must(c.t, c.Shares().Revoke(c.asOwner(), c.stored(), link.ID))
		},
		"deleted":     func(c caller, _ shares.Link) { c.do("DELETE /a").is(204) },
		"overwritten": func(c caller, _ shares.Link) { c.put("a", hello) },
		"superseded": func(c caller, _ shares.Link) {
			c.setVersioning("Enabled").is(200)
			c.put("a", hello)
		},
		"marked": func(c caller, _ shares.Link) {
			c.setVersioning("Enabled").is(200)
			c.do("DELETE /a").is(204)
		},
		"given": func(c caller, _ shares.Link) {
			testkit.Must(c.t, c.stored().Give(authz.AsOperator(c.t.Context()), c.bob.Account))
		},
		"removed": func(c caller, _ shares.Link) {
			c.do("DELETE /a").is(204)
			c.do("DELETE").is(204)
			c.withPrivateBucket("").put("a", hello)
		},
		"published": func(c caller, _ shares.Link) {
			testkit.Must(c.t, c.stored().SetKind(c.asOwner(), buckets.OnIPFS))
			c.rewriteObjects()
		},
	} {
		c := c.withPrivateBucket("-" + name)
		c.put("a", hello)
		link := c.share("a")
		c.send("PUT /a?tagging", element("Tagging", element("TagSet"))).is(200)
		c.visit("GET", link.Address).shows(200, hello)
		change(c, link)
		c.visit("GET", link.Address).is(404)
		c.expectSwept(link, true)
	}
	c = c.withPrivateBucket("-expired")
	c.put("a", hello)
	lasting := c.share("a")
	brief, err := c.tryToShare("a", time.Millisecond)
	testkit.Must(c.t, err)
	testkit.Eventually(c.t, time.Minute, "the link expires",
		func() bool { return c.visit("GET", brief.Address).status == 404 })
	if list, err := c.Shares().List(c.asOwner(), c.stored()); err != nil || len(list) != 1 {
		c.t.Errorf("got the links %v, %v, want only the lasting one", list, err)
	}
	c.expectSwept(brief, true)
	c.expectSwept(lasting, false)
}

// rewriteObjects does the leader's work after a change of the kind.
func (c caller) rewriteObjects() {
	for _, d := range c.Buckets().LeaderTasks() {
		testkit.Eventually(c.t, time.Minute, string(d.Name), func() bool {
			if !strings.Contains(string(d.Name), "kind") {
				return true
			}
			more, err := d.Do(authz.AsOperator(c.t.Context()))
			return !more && err == nil
		})
	}
}

func (c caller) expectSwept(link shares.Link, gone bool) {
	c.t.Helper()
	ctx := authz.AsOperator(c.t.Context())
	_, err := c.Shares().LeaderTask().Do(ctx)
	testkit.Must(c.t, err)
	stored, err := c.peer.Replicated().Values(ctx, "share/"+link.ID)
	testkit.Must(c.t, err)
	_, token, _ := strings.Cut(link.Address, "=")
	if (len(stored) == 0) != gone || !gone && strings.Contains(string(stored[0].Data), token) {
		c.t.Errorf("%s: got %d records, want them gone: %t, and no token", c.bucket, len(stored), gone)
	}
}

func testShareRefusals(public caller) {
	public.put("a", hello)
	c := public.withPrivateBucket("-private")
	c.put("a", hello)
	c.put("hidden", hello)
	c.send("PUT ?policy", `{"Statement": [{"Effect": "Deny", "Principal": "*",
		"Action": "s3:GetObject", "Resource": "arn:aws:s3:::BUCKET/hidden"}]}`).is(204)
	for _, refusal := range []struct {
		by       caller
		key      string
		lifetime time.Duration
		status   int
	}{
		{public, "a", time.Hour, 409}, {c, "hidden", time.Hour, 403}, {c, "missing", time.Hour, 404},
		{c, "", time.Hour, 400}, {c, "a", 0, 400}, {c, "a", shares.MaxLifetime + 1, 400},
	} {
		_, err := refusal.by.tryToShare(refusal.key, refusal.lifetime)
		if err == nil || fault.Status(err) != refusal.status || strings.Contains(err.Error(), "hidden") {
			c.t.Errorf("share %q for %s: got %v, want status %d", refusal.key, refusal.lifetime, err,
				refusal.status)
		}
	}
	link := c.share("a")
	if err := c.Shares().Revoke(c.asOwner(), public.stored(), link.ID); fault.Status(err) != 404 {
		c.t.Errorf("revoke the link of another bucket: got %v, want status 404", err)
	}
	c.visit("GET", link.Address).is(200)
}
