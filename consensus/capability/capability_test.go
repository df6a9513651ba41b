package capability

import "testing"

func TestOf(t *testing.T) {
	for name, c := range map[string]struct {
		sent    Number
		privacy bool
		want    Number
	}{
		"release 0.3":     {Unknown, false, Unknown},
		"release 0.4":     {Unknown, true, Privacy},
		"this release":    {Current, true, Current},
		"a later release": {Current + 1, false, Current + 1},
	} {
		if got := Of(c.sent, c.privacy); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
