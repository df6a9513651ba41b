package content

import (
	"testing"

	"github.com/underlay/underlay/test/fuzztest"
)

// Ranges lie within the file, and together are not larger than it.
func FuzzRanges(f *testing.F) {
	fuzztest.Add(f, "bytes=0-1, -3,9-,99999999999999999999-", uint32(10))
	f.Fuzz(func(t *testing.T, header string, size uint32) {
		parts, _ := parseRanges(header, int64(size))
		left := int64(size)
		for _, p := range parts {
			if left -= p.length; p.first < 0 || p.length <= 0 || p.first+p.length > int64(size) ||
				left < 0 || len(parts) > maxRanges {
				t.Fatalf("%v of %d bytes", parts, size)
			}
		}
	})
}

func TestTypesByFirstBytes(t *testing.T) {
	const svg = `<svg xmlns="http://www.w3.org/2000/svg"></svg>`
	for _, c := range []struct {
		name, start string
		more        bool
		want        string
	}{
		{"", "<!-- 7 -->\n" + svg, false, "image/svg+xml"},
		{"", "\ufeff" + svg, false, "image/svg+xml"},
		{"", "<!doctype html>" + svg, false, "text/html"},
		{"a.txt", svg, false, "text/plain; charset=utf-8"},
		{"a.csv", "Gr\xf6\xdfe;1", false, "text/csv"},
		{"a.txt", "caf\xe9", false, "text/plain"},
		{"a.txt", "caf\xc3", true, "text/plain; charset=utf-8"},
		{"", "\x93\xfa\x96\x7b text", false, "text/plain"},
	} {
		if got := detect(typeByName(c.name), []byte(c.start), c.more); got != c.want {
			t.Errorf("%s %q: %s, want %s", c.name, c.start, got, c.want)
		}
	}
}
