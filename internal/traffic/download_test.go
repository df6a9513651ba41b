package traffic

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
)

func TestCheckDownload(t *testing.T) {
	for name, c := range map[string]struct {
		rate  uint64
		class Class
		size  int64
		retry string // empty: it passes
	}{
		"fits":                 {0, WithoutKey, 0.29 * capacity, ""},
		"fits in a day":        {0, WithoutKey, 0.3*capacity + monthly/30 - headerRoom, "86400"},
		"no room for a header": {0, WithoutKey, 0.3 * capacity, "60"},
		"fits with a key":      {0, WithKey, 0.49 * capacity, ""},
		"never fits":           {0, WithoutKey, 0.81 * capacity, "259200"},
		"exceeds all":          {0, WithKey, 1 << 62, "259200"},
		"refills meanwhile":    {400, WithoutKey, 2 * capacity, ""},
		"refills too slowly":   {rate, WithoutKey, 2 * capacity, "259200"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := open(t, newOptions(t, Limits{Monthly: monthly}))
			send(t, m, WithoutKey, capacity/2)
			m.Set(Limits{Monthly: monthly, Rate: c.rate})
			h := http.Header{}
			err := m.CheckDownload(h, &http.Request{Method: http.MethodGet}, c.class, c.size)
			if got := h.Get("Retry-After"); got != c.retry || (err == nil) != (got == "") ||
				err != nil && strings.Contains(err.Error(), "again later") == (got == "259200") {
				t.Errorf("%s: Retry-After %q, want %q: %v", name, got, c.retry, err)
			}
		})
	}
}
