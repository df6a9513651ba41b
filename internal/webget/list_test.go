package webget

import "testing"

func TestNextLink(t *testing.T) {
	for link, want := range map[string]bool{
		`</2>; rel="next"`:                      true,
		`</2>;REL=Next`:                         true,
		`</0>; rel=prev, </2>; rel="next last"`: true,
		`</2>; title="x"; rel="last next"`:      true,
		`</next>; rel="prev"; title="next"`:     false,
		`</?a;rel=next;b>; rel="canonical"`:     false,
		`</2>; rel="next-archive"`:              false,
	} {
		if got := nextLink.MatchString(link); got != want {
			t.Errorf("%s: got %t", link, got)
		}
	}
}
