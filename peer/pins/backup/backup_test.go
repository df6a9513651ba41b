package backup

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/textfile"
	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
)

func testCid(n int) clusterapi.Cid {
	return clusterapi.NewCid(testkit.RawBlock(multihash.SHA2_256, fmt.Append(nil, n)).Cid())
}

// testPins returns pins with and without every field, ordered by CID.
func testPins(t testing.TB) []clusterapi.Pin {
	t.Helper()
	id, err := peer.Decode("12D3KooWAroxTDjbE4YgFEg975rEfHxtjgxVqvsVJLqy4EchGDkQ")
	if err != nil {
		t.Fatal(err)
	}
	origin, err := clusterapi.NewMultiaddr("/ip4/1.2.3.4/tcp/4001/p2p/" + id.String())
	if err != nil {
		t.Fatal(err)
	}
	full := clusterapi.PinWithOpts(testCid(1), clusterapi.PinOptions{
		ReplicationFactorMin: 1, ReplicationFactorMax: 2, Name: "a name", Mode: clusterapi.PinModeDirect,
		ShardSize:       7,
		UserAllocations: []peer.ID{id}, ExpireAt: time.Unix(2_000_000_000, 0).UTC(),
		Metadata: map[string]string{"k": "v"}, PinUpdate: testCid(9),
		Origins: []clusterapi.Multiaddr{origin},
	})
	full.Allocations, full.Timestamp = []peer.ID{id}, time.Unix(1_700_000_000, 0).UTC()
	pins := []clusterapi.Pin{full}
	for n := 2; n < 6; n++ {
		pins = append(pins, clusterapi.PinWithOpts(testCid(n),
			clusterapi.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1}))
	}
	slices.SortFunc(pins, func(a, b clusterapi.Pin) int {
		return strings.Compare(a.Cid.KeyString(), b.Cid.KeyString())
	})
	return pins
}

// testValues returns values with unusual keys and data, ordered by key.
func testValues() []Value {
	return []Value{{Key: "a", Data: []byte{0, 255, '\n'}},
		{Key: "key/\"odd\" <ä>", Data: []byte("sealed")}, {Key: "z", Data: []byte{}}}
}

// all returns a function that calls f for every item.
func all[T any](items []T) func(func(T) error) error {
	return func(f func(T) error) error {
		for _, item := range items {
			if err := f(item); err != nil {
				return err
			}
		}
		return nil
	}
}

func write(t testing.TB, pins []clusterapi.Pin) []byte {
	t.Helper()
	var b bytes.Buffer
	err := Write(&b, Source{Taken: time.Unix(1_800_000_000, 0), Seal: []byte("seal"),
		Values: all(testValues()), Pins: all(unowned(pins))})
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func read(raw []byte) ([]clusterapi.Pin, Summary, error) {
	var pins []clusterapi.Pin
	summary, err := Read(bytes.NewReader(raw), Visitor{Pin: func(p Pin) error {
		pins = append(pins, p.Pin)
		return nil
	}})
	return pins, summary, err
}

func TestRoundTripKeepsEveryField(t *testing.T) {
	want := testPins(t)
	got, summary, err := read(write(t, want))
	if err != nil {
		t.Fatal(err)
	}
	if summary.Pins != len(want) || summary.Stock || !summary.Sorted ||
		!summary.Taken.Equal(time.Unix(1_800_000_000, 0)) {
		t.Errorf("summary %+v", summary)
	}
	for i := range want {
		a, _ := json.Marshal(want[i])
		b, _ := json.Marshal(got[i])
		if string(a) != string(b) || !reflect.DeepEqual(want[i].UserAllocations,
			got[i].UserAllocations) || want[i].MaxDepth != got[i].MaxDepth {
			t.Errorf("pin %d:\nwant %s\ngot  %s", i, a, b)
		}
	}
}

func TestDamageIsDetected(t *testing.T) {
	whole := write(t, testPins(t))
	if _, _, err := read(write(t, nil)); err != nil {
		t.Errorf("an empty pinset: %v", err)
	}
	for n := 1; n < len(whole)-1; n++ {
		if _, _, err := read(whole[:n]); err == nil {
			t.Errorf("cut off after %d of %d bytes: no error", n, len(whole))
		}
	}
	for n := range whole {
		damaged := bytes.Clone(whole)
		damaged[n] ^= 1
		if _, _, err := read(damaged); err == nil {
			t.Errorf("bit flipped in byte %d (%q): no error", n, whole[n])
		}
	}
	if _, _, err := read(append(bytes.Clone(whole), whole...)); !errors.Is(err, ErrDamaged) {
		t.Errorf("two backups in one: %v", err)
	}
	newer := bytes.Replace(whole, []byte(`"underlay_backup":2`), []byte(`"underlay_backup":3`), 1)
	if _, _, err := read(newer); !errors.Is(err, ErrVersion) {
		t.Errorf("newer version: %v", err)
	}
	long := `{"cid":"` + strings.Repeat("x", textfile.MaxBytes) + `"}`
	if _, _, err := read([]byte(long)); !errors.Is(err, ErrDamaged) {
		t.Errorf("endless line: %v", err)
	}
}

// The largest pin that a request can create survives a round trip.
func TestLargestPin(t *testing.T) {
	pin := testPins(t)[0]
	pin.Metadata = map[string]string{"key": strings.Repeat("\x01", 1<<20)}
	if pins, _, err := read(write(t, []clusterapi.Pin{pin})); err != nil || len(pins) != 1 ||
		pins[0].Metadata["key"] != pin.Metadata["key"] {
		t.Errorf("%d pins, %v", len(pins), err)
	}
}

func TestValuesAreKept(t *testing.T) {
	var got []Value
	summary, err := Read(bytes.NewReader(write(t, testPins(t))), Visitor{Value: func(v Value) error {
		got = append(got, v)
		return nil
	}})
	if err != nil || !reflect.DeepEqual(got, testValues()) || summary.Values != len(got) ||
		string(summary.Seal) != "seal" {
		t.Errorf("got %q, %+v, %v", got, summary, err)
	}
}

// Files of the first version of this format stay readable.
func TestFirstVersion(t *testing.T) {
	raw, err := os.ReadFile(filepath.Join("testdata", "backup-v1"))
	if err != nil {
		t.Fatal(err)
	}
	pins, summary, err := read(raw)
	if err != nil || len(pins) != 5 || summary.Stock || summary.Values != 0 || summary.Seal != nil {
		t.Errorf("%d pins, %+v, %v", len(pins), summary, err)
	}
}

// A stock export has only pins, in any order.
func TestStockExport(t *testing.T) {
	pins := testPins(t)
	slices.Reverse(pins)
	var b bytes.Buffer
	for _, p := range pins {
		raw, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		b.Write(append(raw, '\n'))
	}
	got, summary, err := read(b.Bytes())
	if err != nil || len(got) != len(pins) || !summary.Stock || summary.Sorted {
		t.Errorf("%d pins, %+v, %v", len(got), summary, err)
	}
	if _, _, err := read([]byte("{}\n")); !errors.Is(err, ErrDamaged) {
		t.Errorf("no pin: %v", err)
	}
}

// A redirect in PowerShell saves UTF-16 with the line ends of Windows.
func TestSavedOnWindows(t *testing.T) {
	backup := write(t, testPins(t))
	stock, err := json.Marshal(testPins(t)[0])
	if err != nil {
		t.Fatal(err)
	}
	for name, order := range map[string]binary.AppendByteOrder{
		"little endian": binary.LittleEndian, "big endian": binary.BigEndian,
	} {
		for want, text := range map[int]string{5: string(backup), 1: string(stock) + "\n"} {
			var saved []byte
			for _, unit := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"))) {
				saved = order.AppendUint16(saved, unit)
			}
			if pins, _, err := read(saved); err != nil || len(pins) != want {
				t.Errorf("%s: %d pins, %v; want %d", name, len(pins), err, want)
			}
		}
	}
	if _, _, err := read([]byte("\ufeff" + string(stock) + "\r\n")); err != nil {
		t.Errorf("UTF-8 with a mark: %v", err)
	}
}

// An incomplete pin in a stock export is refused with its line number and the reason.
func TestIncompletePins(t *testing.T) {
	c := testCid(1).String()
	whole := `{"cid":"` + c +
		`","type":"pin","mode":"recursive","max_depth":-1,"replication_factor_min":1,"replication_factor_max":2}`
	if _, _, err := read([]byte(whole)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := read([]byte(strings.Replace(whole, `"type"`, `"name":"M`+"\xfc"+`ller","type"`,
		1))); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "UTF-8") {
		t.Errorf("Latin-1: %v", err)
	}
	for name, test := range map[string]struct{ line, says string }{
		"a status": {`{"cid":"` + c +
			`","name":"","allocations":[],"created":"2026-01-02T03:04:05Z","peer_map":{"a":{"status":"pinned"}}}`, "type"},
		"no type":          {strings.Replace(whole, `"type":"pin",`, "", 1), "type"},
		"a filter as type": {strings.Replace(whole, `"type":"pin"`, `"type":"all"`, 1), "type"},
		"an unknown type":  {strings.Replace(whole, `"type":"pin"`, `"type":"recursive"`, 1), "type"},
		"no depth":         {strings.Replace(whole, `"max_depth":-1,`, "", 1), "max_depth"},
		"no factors": {strings.Replace(whole,
			`,"replication_factor_min":1,"replication_factor_max":2`, "", 1), "replication_factor_min"},
		"odd factors":     {strings.Replace(whole, `_min":1`, `_min":3`, 1), "replication_factor_min"},
		"half everywhere": {strings.Replace(whole, `_min":1`, `_min":-1`, 1), "replication_factor_min"},
		"lost shards":     {strings.Replace(whole, `"type":"pin"`, `"type":"meta-pin"`, 1), "reference"},
	} {
		_, _, err := read([]byte(whole + "\n" + test.line + "\n"))
		if !errors.Is(err, ErrIncomplete) || !strings.Contains(err.Error(), "line 2: ") ||
			!strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	fuzztest.Add(f, write(f, testPins(f)))
	fuzztest.Add(f, []byte("{}\n"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		_, _, _ = read(raw) // must not panic
	})
}

// unowned returns pins without owners.
func unowned(pins []clusterapi.Pin) []Pin {
	all := make([]Pin, len(pins))
	for i, p := range pins {
		all[i].Pin = p
	}
	return all
}
