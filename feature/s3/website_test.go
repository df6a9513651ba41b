package s3

import (
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

func testWebsiteSettings(c caller) {
	configure := func(parts ...string) response {
		return c.send("PUT ?website", element("WebsiteConfiguration", parts...))
	}
	index := element("IndexDocument", element("Suffix", "index.html"))
	elsewhere := element("HostName", "other.test")
	configure(element("IndexDocument", element("Suffix", "home.html"))).is(501, "must be index.html")
	configure(element("RedirectAllRequestsTo", elsewhere)).is(501, "_redirects")
	configure(index, element("RoutingRules", element("RoutingRule", element("Redirect", elsewhere)))).
		is(501, "_redirects")
	configure(index, element("Unknown", "a")).is(501, "Unknown")
	c.do("GET ?website").fails(404, "NoSuchWebsiteConfiguration")

	ctx := authz.AsOperator(c.t.Context())
	c.put("error.html", hello)
	var name api.Name
	ownPage := element("ErrorDocument", element("Key", "error.html"))
	for _, errorDocument := range []string{ownPage, ""} {
		configure(index, errorDocument).is(200)
		var err error
		name, err = c.stored().Website(ctx)
		testkit.Must(c.t, err)
		root, err := c.peer.Node().DAG.Get(ctx, cid.MustParse(name.Current().Cid))
		testkit.Must(c.t, err)
		if got := root.Tree("", 1); slices.Contains(got, "404.html") != (errorDocument != "") {
			c.t.Errorf("with %q the website has the files %v", errorDocument, got)
		}
	}

	warns := func(preview bool) bool {
		warnings, err := c.names.Check(ctx, name.Label,
			api.NameRequest{Cid: name.Current().Cid, Preview: preview})
		testkit.Must(c.t, err)
		return len(warnings) == 1 && warnings[0].Kind == api.WarnFollowsBucket && warnings[0].Breaks
	}
	if !warns(false) || warns(true) {
		c.t.Error("want a warning for a version over the bucket's website, and none for a preview")
	}
	c.do("DELETE ?website").is(204)
	if warns(false) {
		c.t.Error("the warning outlasts the website")
	}
}
