package sites

import (
	"reflect"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/fuzztest"
)

func TestParseHomePage(t *testing.T) {
	for text, want := range map[string]homePage{
		"":                              {},
		"plain  text":                   {text: 10},
		`<link href=/a.css><a href=/b>`: {absolute: "/a.css"},
		`<img src="a.png"><img src="//cdn.test/a"><a href="/ipns/site/"><a href="/ipfs/bafy">`: {},
		`<!-- <img src="/a"> --><script>x = '<img src="/a">'</script>`:                         {},
		`<SCRIPT SRC=" /a.js"></SCRIPT><noscript>Enable scripts</noscript>`: {
			absolute: "/a.js", loadsAbsolute: "/a.js", script: true},
		`<base href="/ipns/site/">`:                                  {gateway: "/ipns/site/"},
		"<title>\n A &amp; B </title><svg><title>Icon</title></svg>": {title: "A & B"},
	} {
		if got := parseHomePage([]byte(text)); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, want %+v", text, got, want)
		}
	}
}

func FuzzParseHomePage(f *testing.F) {
	fuzztest.Add(f, `<title>A</title><script type="module" src="/a.js"></script><p>text`)
	f.Fuzz(func(t *testing.T, text string) {
		page := parseHomePage([]byte(text))
		if page.absolute != "" && page.absolute[0] != '/' || strings.Contains(page.title, "\n") {
			t.Errorf("%q: %+v", text, page)
		}
	})
}
