package console

import "testing"

// A peer parses a page only at its first use, so a broken template must fail here.
func TestEveryTemplateParses(t *testing.T) {
	for name, parse := range loadPages(loadAssets()) {
		if parse().Lookup("page") == nil {
			t.Errorf("%s has no template named page", name)
		}
	}
}
