package rest

import (
	"net/url"
	"testing"
	"time"
)

// The end of a pin counts from the time of the cluster, not from that of this machine.
func TestPinExpiryCountsFromTheGivenTime(t *testing.T) {
	now := time.Now().AddDate(-1, 0, 0).Round(0)
	for text, want := range map[string]time.Time{
		"expire-in=1h":                      now.Add(time.Hour),
		"expire-in=30d":                     now.Add(30 * 24 * time.Hour),
		"expire-at=2100-01-31":              time.Date(2100, 1, 31, 0, 0, 0, 0, time.UTC),
		"expire-at=2100-01-31&expire-in=1h": time.Date(2100, 1, 31, 0, 0, 0, 0, time.UTC),
		"expire-at=" + now.Add(time.Minute).UTC().Format(time.RFC3339Nano): now.Add(time.Minute),
		"name=endless": {},
	} {
		q, err := url.ParseQuery(text)
		if err != nil {
			t.Fatal(err)
		}
		if o, err := ParsePinOptions(q, now); err != nil || !o.ExpireAt.Equal(want) {
			t.Errorf("%s gives %v, %v, want %v", text, o.ExpireAt, err, want)
		}
	}
	for _, text := range []string{"expire-in=1ms", "expire-in=1h&expire-at=x", "expire-in=x",
		"expire-at=" + now.Add(-time.Minute).UTC().Format(time.RFC3339Nano)} {
		q, err := url.ParseQuery(text)
		if err != nil {
			t.Fatal(err)
		}
		if o, err := ParsePinOptions(q, now); err == nil {
			t.Errorf("%s is accepted: %v", text, o.ExpireAt)
		}
	}
}
