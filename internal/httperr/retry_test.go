package httperr

import (
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/underlay/underlay/test/fuzztest"
)

func TestRetryAfter(t *testing.T) {
	now := time.Date(2030, 1, 2, 3, 0, 0, 0, time.UTC)
	in := func(d time.Duration) string { return now.Add(d).Format(http.TimeFormat) }
	for _, c := range []struct {
		value, date string
		want        time.Duration
		ok          bool
	}{
		{"", "", 0, false}, {"-1", "", 0, false}, {"soon", "", 0, false},
		{"0", "", 0, true}, {"60", "", time.Minute, true},
		{"99999999999999999999", "", math.MaxUint32 * time.Second, true},
		{in(time.Minute), "", time.Minute, true}, {in(-time.Minute), "", 0, true},
		{in(time.Hour), in(time.Hour - time.Second), time.Second, true},
	} {
		got, ok := RetryAfter(http.Header{"Retry-After": {c.value}, "Date": {c.date}}, now)
		if got != c.want || ok != c.ok {
			t.Errorf("%q, sent at %q: %v, %v; want %v, %v", c.value, c.date, got, ok, c.want, c.ok)
		}
	}
}

func FuzzRetryAfter(f *testing.F) {
	for _, seed := range []string{"", "60", "-1", "9999999999999", "Tue, 29 Dec 2099 03:00:00 GMT"} {
		fuzztest.Add(f, seed, "Mon, 01 Jan 0001 00:00:00 GMT")
	}
	f.Fuzz(func(t *testing.T, value, date string) {
		h := http.Header{"Retry-After": {value}, "Date": {date}}
		if pause, ok := RetryAfter(h, time.Now()); pause < 0 || !ok && pause != 0 {
			t.Errorf("%q, sent at %q, is a pause of %v", value, date, pause)
		}
	})
}
