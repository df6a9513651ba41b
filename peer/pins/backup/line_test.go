package backup

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// The lines are those of earlier releases, which encode and decode Pin itself.
func TestLineIsTheJSONOfPin(t *testing.T) {
	plain := testPins(t)
	pins := unowned(plain)
	pins[0].Claims = []Claim{{}, {Owner: "<ann>", Account: "ä", Pin: &plain[1], Copies: 2}}
	pins[0].Charges, pins[0].Bytes, pins[0].Family = []Charge{{"ann", 7}}, 9, []byte{0, 255}
	pins[1].Type, pins[1].Reference, pins[1].Allocations = clusterapi.MetaType, &plain[2].Cid, nil
	for i := range plain {
		pins[2].Claims = append(pins[2].Claims, Claim{Pin: &plain[i]})
	}
	convert := newConverter()
	for _, pin := range append(pins, pins...) { // the second time with remembered holders
		want, _ := json.Marshal(pin)
		line, err := json.Marshal(convert.lineOf(pin))
		if err != nil || !bytes.Equal(line, want) {
			t.Errorf("wrote %s, %v\nwant  %s", line, err, want)
		}
		var earlier Pin
		got, err := (&reader{convert: convert}).decodePin(want)
		if errors.Join(err, json.Unmarshal(want, &earlier)) != nil || !reflect.DeepEqual(got, earlier) {
			t.Errorf("read %+v, %v\nwant %+v", got, err, earlier)
		}
	}
	for _, pair := range [][2]any{{Pin{}, pinLine{}}, {Claim{}, claimLine{}}} {
		if reflect.TypeOf(pair[0]).NumField() != reflect.TypeOf(pair[1]).NumField() {
			t.Errorf("%T and %T have different fields", pair[0], pair[1])
		}
	}
}

func TestCompressedFiles(t *testing.T) {
	whole := write(t, testPins(t))
	var zst, gz bytes.Buffer
	out := gzip.NewWriter(&gz)
	_, err := out.Write(whole)
	if err := errors.Join(err, out.Close(), Compress(&zst, func(w io.Writer) error {
		_, err := w.Write(whole)
		return err
	})); err != nil {
		t.Fatal(err)
	}
	for name, file := range map[string][]byte{"zstd": zst.Bytes(), "gzip": gz.Bytes()} {
		summary, err := Read(iotest.OneByteReader(bytes.NewReader(file)), Visitor{})
		if err != nil || summary.Pins != 5 || !HasHeader(bytes.NewReader(file)) {
			t.Errorf("%s: %+v, %v", name, summary, err)
		}
		for n := 4; n < len(file); n++ {
			if _, summary, err := read(file[:n]); !errors.Is(err, ErrDamaged) {
				t.Errorf("%s cut off after %d of %d bytes: %+v, %v", name, n, len(file), summary, err)
			}
		}
		broken := errors.New("broken")
		_, err = Read(io.MultiReader(bytes.NewReader(file[:50]), iotest.ErrReader(broken)), Visitor{})
		if !errors.Is(err, broken) || errors.Is(err, ErrDamaged) {
			t.Errorf("%s from a broken reader: %v", name, err)
		}
	}
	const hugeWindow = "\x28\xb5\x2f\xfd\x00\xa0\x01\x00\x00" // an empty frame that asks for 1 GiB
	if _, _, err := read([]byte(hugeWindow)); !errors.Is(err, ErrDamaged) ||
		!strings.Contains(err.Error(), "32 MiB") {
		t.Errorf("a huge window: %v", err)
	}
}

// A later reading passes the same items, and still detects damage in the skipped ones.
func TestReadVerified(t *testing.T) {
	whole := write(t, testPins(t))
	values := 0
	again := Visitor{Verified: true, Value: func(Value) error { values++; return nil }}
	if summary, err := Read(bytes.NewReader(whole), again); err != nil || summary.Pins != 5 ||
		values != len(testValues()) {
		t.Errorf("%d values, %+v, %v", values, summary, err)
	}
	changed := bytes.Replace(whole, []byte("a name"), []byte("b name"), 1)
	if _, err := Read(bytes.NewReader(changed), again); !errors.Is(err, ErrDamaged) {
		t.Errorf("a changed pin: %v", err)
	}
}
