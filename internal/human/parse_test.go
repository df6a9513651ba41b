package human

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/underlay/underlay/test/fuzztest"
)

func TestParseSize(t *testing.T) {
	for text, want := range map[string]uint64{
		"0": 0, "1000000": 1e6, "10GB": 10e9, "10 GiB": 10 << 30, "500MiB": 500 << 20, "1.5k": 1500,
		"2TB": 2e12, " 7 B": 7, "10gb": 10e9, "10Gi": 10 << 30, "9007199254740993": 9007199254740993,
		"0.5PiB": 1 << 49,
	} {
		if got, err := ParseSize(text); err != nil || got != want {
			t.Errorf("%q: %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "GB", "10,5GB", "-1", "10XB", "10 iB", "1e30", "NaN", "0x10",
		"1,000", "10 G B", "10GB 5MB", "9223372036854775808", "10000PB", "+1", "1_000"} {
		if got, err := ParseSize(text); err == nil {
			t.Errorf("%q: %d, want an error", text, got)
		}
	}
}

func TestParseDuration(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"90s": 90 * time.Second, "1m30s": 90 * time.Second, "1d": day, "2w": 14 * day, "0": 0,
		"1w2d3h": 9*day + 3*time.Hour, " 7d ": 7 * day, "-1s": -time.Second, "2 weeks": 14 * day,
		"1 day": day, "1d 12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "90 Minutes": 90 * time.Minute,
		"1 hour 30 min": 90 * time.Minute, "30 S": 30 * time.Second, "-1d": -day, "5ms": 5e6,
	} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("%q: %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "1", "d", "1d-1h", "1,5d", "60000w", "soon", "1 month", "1y",
		"--1d", "1d,", "week", "1d 2"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q: %s, want an error", text, got)
		}
	}
}

func TestParseTime(t *testing.T) {
	noon := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"2030-01-31": noon.Add(-12 * time.Hour), "2030-01-31 12:00": noon, "2030-01-31T12:00": noon,
		"2030-01-31T12:00:00Z": noon, " 2030-01-31t12:00:00z ": noon, "2030-01-31T14:00:00+02:00": noon,
		"2030-01-31 14:00 +0200": noon, "2030-01-31 12:00:00 UTC": noon, "2030-01-31T10:00-02": noon,
		"2030-01-31T12:00:00.5Z": noon.Add(time.Second / 2),
	} {
		if got, err := ParseTime(text); err != nil || !got.Equal(want) {
			t.Errorf("%q: %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "tomorrow", "01/02/2030", "2030-02-30", "2030-01-31T25:00",
		"31.01.2030", "2030", "12:00", "2030-01-31T12:00 CET"} {
		if got, err := ParseTime(text); err == nil {
			t.Errorf("%q: %s, want an error", text, got)
		}
	}
}

func TestHomeIsExpandedInPaths(t *testing.T) {
	for path, want := range map[string]string{
		"~": "/home/a", "~/x": "/home/a/x", "$HOME/x": "/home/a/x", "${HOME}/x": "/home/a/x", "": "",
		"~b/x": "~b/x", "$HOMER/x": "$HOMER/x", "/x/~": "/x/~", "x": "x",
	} {
		if got := ExpandHome(path, "/home/a"); got != want {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
	if got := ExpandHome("~/x", ""); got != "~/x" {
		t.Errorf("without a home: %s", got)
	}
}

// The parsers accept everything that this package and the standard library write.
func TestParsersReadWhatIsWritten(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	zones := []*time.Location{time.UTC, time.FixedZone("", 2*3600), time.FixedZone("", -9000)}
	for range 10_000 {
		d := time.Duration(random.Int64() >> random.IntN(63))
		if got, err := ParseDuration(d.String()); err != nil || got != d {
			t.Fatalf("%s is %s, %v", d, got, err)
		}
		days, hours := random.IntN(10_000), random.IntN(100)
		want := time.Duration(days*24+hours) * time.Hour
		if got, err := ParseDuration(fmt.Sprintf("%d days %dh", days, hours)); err != nil || got != want {
			t.Fatalf("%d days and %d hours are %s, %v", days, hours, got, err)
		}
		n := uint64(random.Int64()) >> random.IntN(63)
		if got, err := ParseSize(fmt.Sprint(n)); err != nil || got != n {
			t.Fatalf("%d is %d, %v", n, got, err)
		}
		if got, err := ParseSize(Size(n)); err != nil || max(got, n)-min(got, n) > n/20 {
			t.Fatalf("%d is written %s and read %d, %v", n, Size(n), got, err)
		}
		at := time.Unix(random.Int64N(1<<34), 0).In(zones[random.IntN(len(zones))])
		for _, form := range []string{time.RFC3339, "2006-01-02 15:04:05 -0700", time.RFC3339Nano} {
			if got, err := ParseTime(at.Format(form)); err != nil || !got.Equal(at) {
				t.Fatalf("%s is %s, %v", at.Format(form), got, err)
			}
		}
	}
}

// FuzzParse passes random texts to the parsers. Spaces around a text never change its meaning.
func FuzzParse(f *testing.F) {
	for _, text := range []string{"10 GiB", "1d 12h", "2030-01-31 12:00", "-1.5w", "1e9",
		"99999999w"} {
		fuzztest.Add(f, text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		size, err := ParseSize(text)
		if again, err2 := ParseSize(" " + text + "\n"); again != size || (err == nil) != (err2 == nil) {
			t.Errorf("size: %d, %v; %d, %v", size, err, again, err2)
		}
		d, err := ParseDuration(text)
		if again, err2 := ParseDuration(" " + text + "\n"); again != d || (err == nil) != (err2 == nil) {
			t.Errorf("duration: %s, %v; %s, %v", d, err, again, err2)
		}
		at, err := ParseTime(text)
		if again, err2 := ParseTime(" " + text + "\n"); !again.Equal(at) ||
			(err == nil) != (err2 == nil) {
			t.Errorf("time: %s, %v; %s, %v", at, err, again, err2)
		}
	})
}

func TestParseLifetime(t *testing.T) {
	for text, valid := range map[string]bool{"6M": false, " 1.5 M ": false, "6M 2d": false,
		"6m": true, "6 MIN": true, "1H30M": true, "180d": true, "soon": false} {
		if got, err := ParseLifetime(text); (err == nil) != valid {
			t.Errorf("%q: %s, %v", text, got, err)
		}
	}
}
