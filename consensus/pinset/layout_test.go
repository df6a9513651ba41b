package pinset

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/underlay/underlay/test/testkit/pintest"
)

// entryWith returns an entry with one claim for each origin. The first is the cluster's.
func entryWith(layout Layout, origins ...Copies) Entry {
	e := Entry{Cid: pintest.Cid(1), Layout: layout}
	for i, origin := range origins {
		e = e.With(Claim{Owner: []string{"", "ann", "bob"}[i], Pin: pintest.Plain(1), Copies: origin})
	}
	return e
}

func TestLayoutAndOriginsAreStored(t *testing.T) {
	full := Layout{Bytes: 1 << 40, Family: pintest.Cid(2).KeyString(), Previous: pintest.Cid(3)}
	for name, want := range map[string]Entry{
		"nothing is known":         entryWith(Layout{}, UnknownCopies),
		"only a layout":            entryWith(full, UnknownCopies),
		"only the cluster's claim": entryWith(Layout{}, DefaultCopies),
		"several claims":           entryWith(full, OwnCopies, UnknownCopies, DefaultCopies),
	} {
		data, err := encodePin(want.Op())
		if err != nil {
			t.Fatal(err)
		}
		got, err := decodeExtensions(data)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got.Claims == nil {
			got.Claims = []Claim{{Copies: got.impliedCopies}}
		}
		if got.Layout != want.Layout || len(got.Claims) != len(want.Claims) {
			t.Fatalf("%s: got %+v, want %+v", name, got, want)
		}
		for i, c := range got.Claims {
			if c.Copies != want.Claims[i].Copies {
				t.Errorf("%s: claim %d has the origin %d, want %d", name, i, c.Copies, want.Claims[i].Copies)
			}
		}
	}
}

// The file was written by release 0.3.
func TestPinWithoutLayout(t *testing.T) {
	old, err := os.ReadFile("testdata/pin-claims-v1")
	if err != nil {
		t.Fatal(err)
	}
	got, err := decodeExtensions(old)
	if err != nil || got.Layout != (Layout{}) || len(got.Claims) != 2 {
		t.Fatalf("got %+v, %v; want two claims and no layout", got, err)
	}
	got.Pin, err = decodePin(old)
	if err != nil {
		t.Fatal(err)
	}
	again, err := encodePin(got.Op())
	if err != nil || !bytes.Equal(again, old) {
		t.Errorf("the pin is stored as %x, %v; want %x", again, err, old)
	}
}

func TestLayoutOfOtherLengths(t *testing.T) {
	want := Layout{Bytes: 300, Family: "family"}
	proto := appendLayout(nil, want, []Claim{{Copies: OwnCopies}})
	_, _, tag := protowire.ConsumeTag(proto)
	field, _ := protowire.ConsumeBytes(proto[tag:])
	for n := range field {
		if _, _, err := decodeLayout(field[:n]); !errors.Is(err, ErrCorrupt) {
			t.Errorf("the first %d bytes: %v, want ErrCorrupt", n, err)
		}
	}
	if got, _, err := decodeLayout(append(field, "of a later release"...)); err != nil || got != want {
		t.Errorf("with more fields: got %+v, %v", got, err)
	}
}
