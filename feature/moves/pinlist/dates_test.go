package pinlist

import (
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

func TestDatesOfSpreadsheets(t *testing.T) {
	for cell, want := range map[string]string{
		"04.03.2031":                   "2031-03-04 00:00",
		"4. 3. 2031 9:05":              "2031-03-04 09:05",
		"2031/03/04":                   "2031-03-04 00:00",
		"2031. 3. 4.":                  "2031-03-04 00:00",
		"13/03/2031, 18:30:00":         "2031-03-13 18:30",
		"13-03-2031":                   "2031-03-13 00:00",
		"3/3/2031 12:10 AM":            "2031-03-03 00:10",
		"3/13/2031 6:30:00\u202fPM":    "2031-03-13 18:30",
		"2031-03-04\u00a012:00 +02:00": "2031-03-04 10:00",
		"04/03/2031":                   "the day or the month",
		"04-03-2031":                   "the day or the month",
		"04.03.31":                     "four digits",
		"47911":                        "format",
		"47911.5":                      "format",
		"30.02.2031":                   "not a time",
		"03.13.2031":                   "not a time",
		"13/03/2031 13:00 PM":          "not a time",
		"04.03.2031 - 05.03.2031":      "not a time",
	} {
		var got string
		err := Read(strings.NewReader(expand("cid;expires\n@a;"+cell)), clusterapi.PinOptions{},
			func(e Entry) error {
				got = e.ExpireAt.UTC().Format(time.DateTime)
				return e.Err
			})
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", cell, got, want)
		}
	}
}

// A list means the same with no-break spaces as with spaces.
func TestNoBreakSpaces(t *testing.T) {
	for _, list := range []string{" @a ", "@a report", "- @a, report", "1. @a # a comment",
		"@a report # a comment", "@a direct report", "added @a report", "@a @b",
		"IPFS CID;File name\n@a ;report", "| cid | name |\n| --- | --- |\n| @a | report |",
		"cid, name\n@a, \"x,y\""} {
		want := summary(strings.NewReader(expand(list)))
		for _, space := range []string{"\u00a0", "\u202f"} {
			got := summary(strings.NewReader(expand(strings.ReplaceAll(list, " ", space))))
			if !slices.Equal(got, want) {
				t.Errorf("%q with %q: got %q, want %q", list, space, got, want)
			}
		}
	}
	const car = "https://example.org/ipfs/@a/old\u00a0site.car"
	if got := summary(strings.NewReader(expand(car))); !strings.Contains(got[0], expand(car)) {
		t.Errorf("a URL has lost its no-break space: %q", got)
	}
	const named = "@a a\u00a0b"
	if got := summary(strings.NewReader(expand(named))); got[0] != expand(named) {
		t.Errorf("a name has lost its no-break space: %q", got)
	}
}
