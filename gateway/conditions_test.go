package gateway

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"
)

// past and future are dates before and after every modification.
const past, future = "Thu, 01 Jan 1970 00:00:01 GMT", "Fri, 01 Jan 2100 00:00:00 GMT"

// conditionRules are the rules of RFC 9110 and 9111 for conditions and ranges. TAG stands for the
// Etag of the content, OTHER for its strong or weak counterpart.
var conditionRules = []struct {
	header string // lines, separated by |
	part   string // first-last, of content that has ranges; empty: there is another status
	ranged int    // status for content with ranges
	whole  int    // status for other content, which ignores ranges
}{
	{"If-Match: TAG", "", 200, 0},
	{"If-Match: *", "", 200, 200},
	{`If-Match: "x"`, "", 412, 412},
	{`If-Match: "x", TAG`, "", 200, 0},
	{"If-Match: OTHER", "", 412, 0}, // weak tags never match strongly
	{"If-None-Match: TAG", "", 304, 304},
	{"If-None-Match: OTHER", "", 304, 304},
	{"If-None-Match: *", "", 304, 304},
	{`If-None-Match: "x"`, "", 200, 200},
	{`If-None-Match: "x,y", TAG`, "", 304, 304},
	{`If-Match: "x"|If-None-Match: TAG`, "", 412, 412}, // the first one decides
	{"If-Match: *|If-None-Match: TAG", "", 304, 304},
	{`If-None-Match: "x"|If-Modified-Since: ` + future, "", 200, 200}, // the date is ignored
	// There is no date to compare.
	{"If-Modified-Since: " + future, "", 200, 200},
	{"If-Modified-Since: never", "", 200, 200},
	{"If-Unmodified-Since: " + past, "", 200, 200},
	{"Range: bytes=0-3", "0-3", 206, 200},
	{"Range: bytes=3-", "3-9", 206, 200},
	{"Range: bytes=3-99999999999999999999", "3-9", 206, 200},
	{"Range: bytes=-3", "7-9", 206, 200},
	{"Range: bytes=-99999999999999999999", "0-9", 206, 200},
	{"Range: bytes=-0", "", 416, 200},
	{"Range: bytes=10-", "", 416, 200},
	{"Range: bytes=99999999999999999999-", "", 416, 200},
	{"Range: bytes=10-,0-1", "0-1", 206, 200},
	{"Range: bytes=10-,-0", "", 416, 200},
	{"Range: Bytes=0-3", "0-3", 206, 200},
	{"Range: lines=0-3", "", 200, 200},
	{"Range: bytes=3-2", "", 200, 200},
	{"Range: bytes=3", "", 200, 200},
	{"Range: 0-3", "", 200, 200},
	{"Range: bytes=0-3|If-Range: TAG", "0-3", 206, 200},
	{"Range: bytes=0-3|If-Range: OTHER", "", 200, 200},
	{`Range: bytes=0-3|If-Range: "x"`, "", 200, 200},
	{"Range: bytes=0-3|If-Range: " + future, "", 200, 200},
	{`Range: bytes=10-|If-Range: "x"`, "", 200, 200},
	{"If-Range: TAG", "", 200, 200},
	{"Range: bytes=0-3|If-Match: TAG", "0-3", 206, 0},
	{`Range: bytes=10-|If-Match: "x"`, "", 412, 412},
	{"Range: bytes=10-|If-None-Match: TAG", "", 304, 304},
	{"Range: bytes=0-1,3-4|If-None-Match: TAG", "", 304, 304},
	{`Range: bytes=0-3|If-None-Match: "x"`, "0-3", 206, 200},
}

// TestConditionsAndRanges requests content of every kind that has an Etag, with and without a
// cached response.
func TestConditionsAndRanges(t *testing.T) {
	t.Parallel()
	node := newNode(t, false, nil)
	tree := add(t, node, files.NewMapDirectory(map[string]files.Node{
		"file.txt": files.NewBytesFile([]byte("0123456789")),
		"site": files.NewMapDirectory(
			map[string]files.Node{"index.html": files.NewBytesFile([]byte("<html>0123"))}),
		"listed": files.NewMapDirectory(map[string]files.Node{"a": files.NewBytesFile([]byte("x"))}),
	}))
	pins := &pinList{}
	pins.set(tree.RootCid(), true) // a sandboxed page gets no 304
	for name, memory := range map[string]int64{"cold": -1, "from memory": 0} {
		g := start(t, Options{Node: node, CacheBytes: memory, Pins: pins})
		for _, at := range []string{"/file.txt", "/site/", "/file.txt?format=raw", "/listed/",
			"/listed?format=car", "/listed?format=tar", "/listed?download=zip"} {
			t.Run(name+at, func(t *testing.T) {
				url := g.url + tree.String() + at
				whole := ask(t, "GET", url)
				for _, rule := range conditionRules {
					want := rule.ranged
					if whole.Header.Get("Accept-Ranges") != "bytes" {
						if want = rule.whole; want == 0 { // depends on whether the tag is strong
							continue
						}
					}
					header := conditionsOf(rule.header, whole.Header.Get("Etag"))
					got := ask(t, "GET", url, header...)
					if err := followsRule(whole, got, want, rule.part); err != nil {
						t.Errorf("%s: %v", rule.header, err)
					}
					if want == 206 || want == 416 { // only GET has ranges
						want = 200
					}
					if head := ask(t, "HEAD", url, header...); head.StatusCode != want ||
						head.Header.Get("Content-Range") != "" {
						t.Errorf("%s: HEAD gets %s, %q", rule.header, head.Status, head.Header.Get("Content-Range"))
					}
				}
			})
		}
	}
}

// conditionsOf returns the header lines of a rule as pairs for ask.
func conditionsOf(lines, tag string) (pairs []string) {
	other, isWeak := strings.CutPrefix(tag, "W/")
	if !isWeak {
		other = "W/" + tag
	}
	for line := range strings.SplitSeq(lines, "|") {
		name, value, _ := strings.Cut(line, ": ")
		pairs = append(pairs, name, strings.NewReplacer("TAG", tag, "OTHER", other).Replace(value))
	}
	return pairs
}

// followsRule checks everything that the status of a response promises.
func followsRule(whole, got reply, status int, part string) error {
	if got.StatusCode != status {
		return fmt.Errorf("%s, want %d", got.Status, status)
	}
	h, size := got.Header, len(whole.body)
	switch status {
	case http.StatusOK:
		isWeak := strings.HasPrefix(h.Get("Etag"), "W/") // the bytes may differ
		if len(got.body) != size || !isWeak && !bytes.Equal(got.body, whole.body) {
			return fmt.Errorf("%d bytes of %d", len(got.body), size)
		}
	case http.StatusPartialContent:
		var first, last int
		if _, err := fmt.Sscanf(part, "%d-%d", &first, &last); err != nil {
			return err
		}
		if h.Get("Content-Range") != fmt.Sprintf("bytes %s/%d", part, size) ||
			!bytes.Equal(got.body, whole.body[first:last+1]) {
			return fmt.Errorf("%q with %q", h.Get("Content-Range"), got.body)
		}
	case http.StatusNotModified:
		for _, name := range []string{"Etag", "Cache-Control", "Vary", "Content-Location"} {
			if !slices.Equal(h[name], whole.Header[name]) {
				return fmt.Errorf("%s is %q, want %q", name, h[name], whole.Header[name])
			}
		}
	default:
		if h.Get("Etag") != "" || h.Get("Cache-Control") != "no-store" ||
			!strings.HasPrefix(h.Get("Content-Type"), "text/plain") || len(got.body) == 0 {
			return fmt.Errorf("an error with %v", h)
		}
		if status == http.StatusRequestedRangeNotSatisfiable &&
			h.Get("Content-Range") != fmt.Sprintf("bytes */%d", size) {
			return fmt.Errorf("Content-Range %q", h.Get("Content-Range"))
		}
	}
	return nil
}

// An empty file has no ranges, but it exists.
func TestRangesOfAnEmptyFile(t *testing.T) {
	node := newNode(t, false, nil)
	empty := add(t, node, files.NewBytesFile(nil))
	g := start(t, Options{Node: node})
	for _, ranges := range []string{"bytes=0-", "bytes=0-9", "bytes=-1", "bytes=-0", "bytes=0-0,-1"} {
		for _, method := range []string{"GET", "HEAD"} {
			if got := ask(t, method, g.url+empty.String()+"?filename=a.txt", "Range",
				ranges); got.StatusCode != 200 || len(got.body) > 0 {
				t.Errorf("%s, %s: %s", method, ranges, got.Status)
			}
		}
	}
}
