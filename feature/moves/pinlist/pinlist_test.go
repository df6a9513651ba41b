package pinlist

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"golang.org/x/text/encoding/unicode"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/test/fuzztest"
)

func expand(text string) string {
	return strings.NewReplacer(
		"@car", "bagbaiera4oymiquy7qobjgx36tejs35zeqt24qpemsnzgtfeswmrw6csxbkq",
		"@a", "bafkqaalb", "@b", "bafkqaalc", "@c", "bafkqaald",
		"@old", "QmdfTbBqBPQ7VNxZEYEj14VmRuZBkqFbiwReogJgS1zR1n",
		"@new", "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA",
		"@key", "bafzbeihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku").Replace(text)
}

func shapes() map[string]shape {
	all := ofPrograms()
	for _, more := range []map[string]shape{ofServices(), ofPeople(), mistakes(), inYAML(),
		ofArchives()} {
		maps.Copy(all, more)
	}
	return all
}

// summary returns a text for each entry of a list, for each note, and for its error.
func summary(list io.Reader) (texts []string) {
	notes, err := ReadWithNotes(list, clusterapi.PinOptions{}, func(e Entry) error {
		texts = append(texts, describe(e))
		return nil
	})
	if err != nil {
		return append(texts, "error: "+err.Error())
	}
	for _, note := range notes {
		texts = append(texts, "note: "+note)
	}
	return texts
}

func describe(e Entry) string {
	c, err := e.Root()
	if err != nil {
		return "fault: " + err.Error()
	}
	parts := []string{"car=" + e.CAR, e.Name}
	if c.Defined() {
		parts[0] = c.String()
	}
	if e.Mode == clusterapi.PinModeDirect {
		parts = append(parts, "direct")
	}
	if e.ReplicationFactorMin != 0 {
		parts = append(parts, "copies="+human.Copies(e.ReplicationFactorMin, e.ReplicationFactorMax))
	}
	if !e.ExpireAt.IsZero() {
		parts = append(parts, fmt.Sprint("ends=", e.ExpireAt.Year()))
	}
	if !e.Timestamp.IsZero() {
		parts = append(parts, fmt.Sprint("from=", e.Timestamp.Year()))
	}
	for _, key := range slices.Sorted(maps.Keys(e.Metadata)) {
		parts = append(parts, key+"="+e.Metadata[key])
	}
	return strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), " ")
}

// matches compares a summary with its expected parts. A part of a message stands for the message.
func matches(got []string, want string) bool {
	parts := strings.Split(strings.ReplaceAll(expand(want), " | ", "\x00"), "|")
	return slices.EqualFunc(got, parts, func(got, want string) bool {
		want = strings.ReplaceAll(want, "\x00", " | ")
		if kind, part, isMessage := strings.Cut(want, ": "); isMessage {
			return strings.HasPrefix(got, kind+": ") && strings.Contains(got, part)
		}
		return got == want
	})
}

// encodings returns the forms in which programs save one list.
func encodings(list string) map[string]string {
	windows := strings.ReplaceAll(list, "\n", "\r\n")
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)
	all := map[string]string{"as it is": list, "with a mark": "\ufeff" + list, "on Windows": windows,
		"in UTF-16": utf16, "on an old Mac": strings.ReplaceAll(list, "\n", "\r")}
	var indented bytes.Buffer
	if json.Indent(&indented, []byte(list), "", "\t") == nil {
		all["indented"] = indented.String()
	}
	return all
}

func TestShapes(t *testing.T) {
	for name, c := range shapes() {
		for how, list := range encodings(expand(c.list)) {
			if got := summary(strings.NewReader(list)); !matches(got, c.want) {
				t.Errorf("%s, %s: got %q, want %q", name, how, got, c.want)
			}
		}
	}
}

func TestPlaces(t *testing.T) {
	for list, want := range map[string]string{
		"# a\npins:\n- @a\n\n- cid: @b":       "line 3, line 5",
		"# a\n@a\n\n@b":                       "line 2, line 4",
		"title\ncid,name\n@a,\"x\ny\"\n@b,z":  "line 3, line 5",
		"\n" + clusterJSON + `{"cid":"@b"}`:   "line 2, line 24",
		"# a\n[\n\"@a\",\n\n\"@b\"]\n\n@c":    "item 1, item 2, line 7",
		`{"rows":[{"cid":"@a"},{"cid":"x"}]}`: "item 1, item 2",
	} {
		var got []string
		err := Read(strings.NewReader(expand(list)), clusterapi.PinOptions{}, func(e Entry) error {
			got = append(got, e.Place())
			return nil
		})
		if err != nil || strings.Join(got, ", ") != want {
			t.Errorf("%q: got %q, %v, want %s", list, got, err, want)
		}
	}
}

func TestEntriesDoNotChangeTheDefaults(t *testing.T) {
	origin, _ := clusterapi.NewMultiaddr("/ip4/192.0.2.1/tcp/1")
	options := func() clusterapi.PinOptions {
		return clusterapi.PinOptions{Name: "default", Metadata: map[string]string{"k": "v"},
			Origins: []clusterapi.Multiaddr{origin}}
	}
	defaults, got := options(), ""
	list := `{"cid":"@a","name":"x","meta":{"l":"w"},"origins":["/ip4/192.0.2.2/tcp/2"]}` + "\n@b y"
	err := Read(strings.NewReader(expand(list)), defaults, func(e Entry) error {
		got += fmt.Sprint(describe(e), e.Origins)
		return nil
	})
	want := expand("@a x k=v l=w[/ip4/192.0.2.2/tcp/2]@b default k=v[/ip4/192.0.2.1/tcp/1]")
	if err != nil || got != want || !reflect.DeepEqual(defaults, options()) {
		t.Errorf("got %s, %v, and the defaults %+v", got, err, defaults)
	}
}

func TestEntriesOfExportsComeBack(t *testing.T) {
	want := Entry{Number: 1, Cid: expand("@key"), CAR: "x.car", CARBytes: 5 << 30,
		Timestamp: time.Date(2024, 1, 2, 3, 4, 5, 6, time.UTC), Allocations: []string{"x"},
		Published: &Published{"a", "b", "c"}, KeptBy: &RetentionReason{"d", "e"},
		PinOptions: clusterapi.PinOptions{Name: " x\n", Mode: clusterapi.PinModeDirect, ShardSize: 7,
			Metadata: map[string]string{"/": "v"}, ExpireAt: time.Date(2090, 1, 2, 3, 4, 5, 0, time.UTC)}}
	line, _ := json.Marshal(want)
	var got Entry
	notes, err := ReadWithNotes(bytes.NewReader(line), clusterapi.PinOptions{}, func(e Entry) error {
		got = e
		return nil
	})
	if err != nil || notes != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, %q, %v", line, got, notes, err)
	}
}

// A broken connection must not look like the end of a list, or like a slip in its last line.
func TestReadErrorsEndTheList(t *testing.T) {
	lists := []string{`{"cid":"@a"}` + "\n", `["@a",`, `{"cid":"@`, "@a\nbaf", "cid\n@a\n",
		"x: @a\ny: baf"}
	for _, list := range lists {
		broken := io.MultiReader(strings.NewReader(expand(list)), iotest.ErrReader(io.ErrUnexpectedEOF))
		err := Read(broken, clusterapi.PinOptions{}, func(e Entry) error {
			_, err := e.Root()
			return err
		})
		if !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%q: got %v", list, err)
		}
	}
}

func TestLimits(t *testing.T) {
	deep := strings.Repeat(`{"pin":`, 9000) + `{"cid":"@a"}` + strings.Repeat("}", 9000)
	word, huge := "z"+strings.Repeat("2", parse.MaxID), "z"+strings.Repeat("2", 300_000)
	const tooDeep, tooLong = "nested more than 64 levels", "too long for a CID"
	for list, want := range map[string]string{
		deep:                           tooDeep,
		"[" + deep + "]":               tooDeep,
		"@a\n" + deep:                  tooDeep,
		strings.Repeat("[", 9000):      tooDeep,
		word:                           tooLong,
		"cid\n" + word:                 tooLong,
		huge:                           "longer than 128 KiB",
		`["` + huge + `"]`:             tooLong,
		`{"Keys":{"` + huge + `":{}}}`: tooLong,
		"{\"cid\":\"caf\xe9\"}":        "not in UTF-8",
		"cid,name\n@a,caf\xe9":         "not in UTF-8",
		"c\x00i\x00d\x00\n\x00":        "UTF-16 without a byte-order mark",

		`{"cid":"@a","pin_update":"` + huge + `"}`:         tooLong,
		`{"cid":"@a","user_allocations":["` + huge + `"]}`: tooLong,
		`{"cid":"@a","origins":["/p2p/` + huge + `"]}`:     tooLong,
	} {
		got := strings.Join(summary(strings.NewReader(expand(list))), "|")
		if !strings.Contains(got, want) || len(got) > 300 {
			t.Errorf("%.50q: got %.400q, want %q", list, got, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, c := range shapes() {
		fuzztest.Add(f, expand(c.list))
	}
	for file := range packedFiles() {
		fuzztest.Add(f, file)
	}
	f.Fuzz(func(t *testing.T, text string) {
		last := 0
		_ = Read(strings.NewReader(text), clusterapi.PinOptions{}, func(e Entry) error {
			if e.Number <= last {
				t.Errorf("entry %d follows %d", e.Number, last)
			}
			last = e.Number
			return nil
		})
		// The layout of JSON must not change its pins.
		var compact, indented bytes.Buffer
		if json.Compact(&compact, []byte(text)) != nil || !isOneOf(compact.Bytes()[0], "{[") ||
			json.Indent(&indented, compact.Bytes(), "", " ") != nil {
			return
		}
		var items []json.RawMessage
		if json.Unmarshal(indented.Bytes(), &items) == nil &&
			!slices.EqualFunc(items, itemsOf(indented.Bytes()),
				func(a, b json.RawMessage) bool { return bytes.Equal(a, b) }) {
			t.Errorf("got the items %q, want %q", itemsOf(indented.Bytes()), items)
		}
		if a, b := pinsOf(&compact), pinsOf(&indented); !slices.Equal(a, b) {
			t.Errorf("got %q from compact JSON, and %q from indented", a, b)
		}
	})
}

func pinsOf(list io.Reader) (pins []string) {
	_ = Read(list, clusterapi.PinOptions{}, func(e Entry) error {
		if _, err := e.Root(); err == nil {
			pins = append(pins, describe(e))
		}
		return nil
	})
	return pins
}

// The faults of a move are stored in the cluster and shown in its status.
func TestFaultsHaveNoCredentials(t *testing.T) {
	for _, list := range []string{
		"https://h.example/ipfs/@a/1.json?token=SECRET",
		"https://h.example/ipfs/slip?token=SECRET x",
		"https://user:SECRET@h.example/ipns/h.example",
		"name,url\nx,https://h.example/file?token=SECRET",
		`{"cid":"see https://h.example/ipfs/@a?token=SECRET"}`,
	} {
		got := fmt.Sprint(summary(strings.NewReader(expand(list))))
		if !strings.Contains(got, "fault: ") || strings.Contains(got, "SECRET") {
			t.Errorf("%s: got %s", list, got)
		}
	}
}
