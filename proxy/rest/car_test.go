package rest

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/ipld/go-car/v2"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

// The response lists every root of a CAR file, and each is pinned unless no-pin is set.
func TestRESTAddCARWithSeveralRoots(t *testing.T) {
	archive, roots := testCAR("one", "two", "three")
	var version2 bytes.Buffer
	if err := car.WrapV1(bytes.NewReader(archive), &version2); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, query string
		archive     []byte
		pinned      int
	}{
		{"lines", "format=car", archive, 3},
		{"one list", "format=car&stream-channels=false", archive, 3},
		{"not pinned", "format=car&no-pin=true", archive, 0},
		{"CAR version 2", "format=car", version2.Bytes(), 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFake()
			f.missing = map[string]bool{roots[1].String(): true}
			body, contentType := testForm(t, map[string]string{"archive.car": string(c.archive)})
			got := ask(t, "POST", serve(t, f, nil).URL+"/add?"+c.query, body, "Content-Type", contentType)
			if got.StatusCode != http.StatusOK {
				t.Fatalf("%d %s", got.StatusCode, got.body)
			}
			for i, root := range roots {
				_, line, _ := strings.Cut(got.body, root.String())
				line, _, _ = strings.Cut(line, "}")
				if strings.Contains(line, `"incomplete":true`) != (i == 1) {
					t.Errorf("root %d lacks blocks: %t; answer %s", i, i == 1, line)
				}
				if !strings.Contains(got.body, `{"name":"archive.car","cid":"`+root.String()+
					`","bytes":11`) {
					t.Errorf("root %s is missing: %s", root, got.body)
				}
			}
			if pins := f.changes(); len(pins) != c.pinned || c.pinned > 0 &&
				!slices.Contains(pins, fmt.Sprintf("pin %s recursive %q", roots[2], "")) {
				t.Errorf("changes %q", pins)
			}
		})
	}
}

// testCAR returns a CAR file whose roots are raw blocks with these texts.
func testCAR(texts ...string) ([]byte, []cid.Cid) {
	var roots []cid.Cid
	for _, text := range texts {
		roots = append(roots, cid.MustParse(testkit.BlockCID(text)))
	}
	return testkit.TextCAR(texts...), roots
}

// A CAR file whose only root is an inline CID has no blocks, and is refused.
func TestRESTAddCARWithoutBlocks(t *testing.T) {
	inline := testkit.RawBlock(multihash.IDENTITY, []byte("inline"))
	archive := testkit.CAR([]cid.Cid{inline.Cid()}, nil)
	for _, query := range []string{"format=car", "format=car&stream-channels=false",
		"format=car&no-pin=true"} {
		body, contentType := testForm(t, map[string]string{"inline.car": string(archive)})
		f := newFake()
		got := ask(t, "POST", serve(t, f, nil).URL+"/add?"+query, body, "Content-Type", contentType)
		if got.StatusCode != http.StatusBadRequest ||
			!strings.Contains(got.body, "inline.car has no blocks") || len(f.changes()) != 0 {
			t.Errorf("%s: %d %s, changes %q", query, got.StatusCode, got.body, f.changes())
		}
	}
}

// A damaged CAR file is the client's fault, and nothing is pinned.
func TestRESTAddDamagedCAR(t *testing.T) {
	archive, _ := testCAR("one", "two")
	const lastBlock = 36 + len("two") // its CID and its data
	for name, c := range map[string]struct {
		archive []byte
		want    string
	}{
		"no header":         {[]byte("text"), "x.car is not a CAR file"},
		"wrong hash":        {bytes.Replace(archive, []byte("two"), []byte("owt"), 1), "block 2 of"},
		"ends in a block":   {archive[:len(archive)-1], "block 2 of x.car: unexpected EOF"},
		"ends after a size": {archive[:len(archive)-lastBlock], "block 2 of x.car: unexpected EOF"},
	} {
		body, contentType := testForm(t, map[string]string{"x.car": string(c.archive)})
		f := newFake()
		got := ask(t, "POST", serve(t, f, nil).URL+"/add?format=car", body, "Content-Type", contentType)
		if got.StatusCode != http.StatusBadRequest || !strings.Contains(got.body, c.want) ||
			len(f.changes()) != 0 {
			t.Errorf("%s: %d %s, changes %q", name, got.StatusCode, got.body, f.changes())
		}
	}
}
