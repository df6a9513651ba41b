package s3

import (
	"net/url"
	"strings"
)

// entries selects the keys of a list, and then its folders.
const entries = "Key|CommonPrefixes><Prefix"

func (c caller) putTree() {
	for _, key := range []string{"a", "a-b", "a/1", "a/2", "a/b/3", "c%20d%2B", "e/4"} {
		c.put(key, hello)
	}
}

func testLists(c caller) {
	c.putTree()
	for query, want := range map[string]string{
		"":                        "a a-b a/1 a/2 a/b/3 c d+ e/4",
		"delimiter=/":             "a a-b c d+ a/ e/",
		"delimiter=/&prefix=a":    "a a-b a/",
		"delimiter=/&prefix=a/":   "a/1 a/2 a/b/",
		"delimiter=/b/&prefix=a/": "a/1 a/2 a/b/3",
		"delimiter=-&prefix=a":    "a a/1 a/2 a/b/3 a-",
		"prefix=b":                "",
		"max-keys=0":              "",
		"max-keys=2":              "a a-b",

		"prefix=c&encoding-type=url": "c%20d%2B",
	} {
		for _, kind := range []string{"", "&list-type=2"} {
			c.do("GET ?"+query+kind).lists(entries, want)
		}
	}
	c.do("GET ?marker=a/1&delimiter=/").lists(entries, "c d+ e/")
	c.do("GET ?list-type=2&start-after=a/2").lists(entries, "a/b/3 c d+ e/4").is(200, "!<Owner>")
	c.do("GET ?list-type=2&prefix=e&fetch-owner=true").lists("ID|Size", "ann 5")
	c.do("GET ?encoding-type=base64").fails(400, "InvalidArgument")
	c.do("GET ?list-type=2&continuation-token=%25zz").fails(400, "InvalidArgument")
}

func testPages(c caller) {
	c.putTree()
	for _, kind := range []struct{ query, parameter, next string }{
		{"", "marker", "NextMarker"},
		{"&list-type=2", "continuation-token", "NextContinuationToken"},
		{"&versions", "key-marker", "NextKeyMarker"},
	} {
		var pages []string
		for from := ""; len(pages) < 10; {
			page := c.do("GET ?delimiter=/&max-keys=1" + kind.query + from).is(200)
			pages = append(pages, page.texts(entries))
			if page.texts("IsTruncated") == "false" {
				break
			}
			from = "&" + kind.parameter + "=" + url.QueryEscape(page.texts(kind.next))
		}
		if got, want := strings.Join(pages, "|"), "a|a-b|a/|c d+|e/"; got != want {
			c.t.Errorf("by %s: got the pages %q, want %q", kind.parameter, got, want)
		}
	}
}
