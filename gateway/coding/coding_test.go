package coding

import (
	"bytes"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/fuzztest"
)

func TestAccepted(t *testing.T) {
	for header, want := range map[string][2]float64{ // Brotli, gzip
		"":                         {0, 0},
		"identity":                 {0, 0},
		"gzip, deflate, br, zstd":  {1, 1},
		"GZIP":                     {0, 1},
		"x-gzip":                   {0, 1},
		"br;q=0, gzip":             {0, 1},
		"br ; Q=0.5 , gzip;q=0.25": {0.5, 0.25},
		"*":                        {1, 1},
		"*;q=0.1, br;q=0":          {0, 0.1},
		"gzip;q=0.5, identity":     {0, 0},
		"gzip\nbr":                 {1, 1},
		"gzip;q=NaN, br;q=high":    {0, 0},
		"brotli, gzipped":          {0, 0},
	} {
		a := ParseAccepted(strings.Split(header, "\n"))
		if got := [2]float64{a.Weight(Brotli), a.Weight(Gzip)}; got != want {
			t.Errorf("%q: %v, want %v", header, got, want)
		}
	}
}

func FuzzParseAccepted(f *testing.F) {
	fuzztest.Add(f, "br;q=0.5, *;q=1e9, identity;q=-1")
	f.Fuzz(func(t *testing.T, header string) {
		for _, c := range All() {
			if w := ParseAccepted([]string{header}).Weight(c); !(w >= 0 && w <= 1) {
				t.Errorf("%s has the weight %v", c, w)
			}
		}
	})
}

func inPieces(content []byte) Source {
	return func(to func([]byte) error) error {
		for piece := range slices.Chunk(content, 1000) {
			if err := to(piece); err != nil {
				return err
			}
		}
		return nil
	}
}

func TestVerify(t *testing.T) {
	text := bytes.Repeat([]byte("some text, "), 1000)
	for _, c := range All() {
		good, err := c.Compress(inPieces(text), int64(len(text)), 1000)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Verify(good, inPieces(text)); err != nil {
			t.Errorf("%s: %v", c, err)
		}
		for name, pair := range map[string][2][]byte{
			"other content":   {good, bytes.ToUpper(text)},
			"shorter content": {good, text[:len(text)-1]},
			"longer content":  {good, append(slices.Clip(text), '!')},
			"a cut copy":      {good[:len(good)-1], text},
			"an empty copy":   {nil, text},
			"no coding":       {text, text},
		} {
			if err := c.Verify(pair[0], inPieces(pair[1])); !errors.Is(err, ErrUseless) {
				t.Errorf("%s, %s: %v", c, name, err)
			}
		}
	}
}

// An unreadable file must not be cached as one that does not compress.
func TestCompressFails(t *testing.T) {
	noise := make([]byte, 100_000)
	_, _ = rand.Read(noise)
	unreadable := errors.New("a block is missing")
	for _, c := range All() {
		if _, err := c.Compress(inPieces(noise), 100_000, 99_999); !errors.Is(err, ErrUseless) {
			t.Errorf("%s of noise: %v", c, err)
		}
		_, err := c.Compress(func(func([]byte) error) error { return unreadable }, 1, 1)
		if !errors.Is(err, unreadable) || errors.Is(err, ErrUseless) {
			t.Errorf("%s of an unreadable file: %v", c, err)
		}
	}
}
