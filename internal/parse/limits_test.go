package parse

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/ipfs/boxo/verifcid"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multibase"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/fuzztest"
)

func TestLargestCIDFitsInEveryBase(t *testing.T) {
	digest := bytes.Repeat([]byte{0xff}, verifcid.DefaultMaxIdentityDigestSize)
	hash, err := multihash.Sum(digest, multihash.IDENTITY, -1)
	if err != nil {
		t.Fatal(err)
	}
	for base, name := range multibase.EncodingToStr {
		text, err := cid.NewCidV1(cid.DagJSON, hash).StringOfBase(base)
		if err != nil || CheckIDLength(text) != nil {
			t.Errorf("%s: %d bytes, %v", name, len(text), err)
		}
	}
}

func TestLongWordsAreNotDecoded(t *testing.T) {
	word := "z" + strings.Repeat("2", MaxID)
	for _, text := range []string{word, "/ipfs/" + word + "/a", "/ipns/" + word, "ipfs://" + word,
		"https://gw.example/ipfs/" + word, "added " + word + " a"} {
		if _, err := Path(text); !errors.Is(err, ErrTooLong) || len(err.Error()) > 200 {
			t.Errorf("%.40s: %.200v", text, err)
		}
	}
	if _, err := Path("/ipfs/bafkqaaa/" + word); err != nil {
		t.Errorf("a long file name: %.200v", err)
	}
}

func FuzzJSONDepth(f *testing.F) {
	for _, depth := range []int{1, MaxDepth, MaxDepth + 1} {
		fuzztest.Add(f, strings.Repeat("[", depth)+`"\"[[{\\"`+strings.Repeat("]", depth))
		fuzztest.Add(f, strings.Repeat(`{"]":`, depth)+"1"+strings.Repeat("}", depth))
	}
	fuzztest.Add(f, "["+strings.Repeat("[],", MaxDepth)+"1]")
	f.Fuzz(func(t *testing.T, text string) {
		err := CheckJSONDepth(text)
		if !json.Valid([]byte(text)) {
			return
		}
		d := json.NewDecoder(strings.NewReader(text))
		d.UseNumber()
		depth, deepest := 0, 0
		for token, end := d.Token(); end == nil; token, end = d.Token() {
			switch token {
			case json.Delim('['), json.Delim('{'):
				depth++
			case json.Delim(']'), json.Delim('}'):
				depth--
			}
			deepest = max(deepest, depth)
		}
		if (err != nil) != (deepest > MaxDepth) {
			t.Errorf("depth %d: %v", deepest, err)
		}
	})
}

func TestWords(t *testing.T) {
	digits := strings.Repeat("2", MaxID)
	for text, refused := range map[string]bool{
		"z" + digits: true, "/ipfs/k" + digits + "/a": true, "a\n/p2p/Qm" + digits: true,
		`"1` + digits + `"`: true, "K" + digits: true, "Z" + digits: true,
		"z" + digits[1:]: false, "b" + digits: false, "z" + digits[1:] + " z" + digits[1:]: false,
	} {
		_, read := io.ReadAll(WordReader(iotest.HalfReader(strings.NewReader(text))))
		for _, err := range []error{CheckWords(text), read} {
			if errors.Is(err, ErrTooLong) != refused {
				t.Errorf("%.20q of %d bytes: %v", text, len(text), err)
			}
		}
	}
}
