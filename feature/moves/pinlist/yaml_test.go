package pinlist

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/test/fuzztest"
)

// inYAML has lists in YAML, and lists that only resemble it.
func inYAML() map[string]shape {
	const cut = "QmdfTbBqBPQ7VNxZEYEj14VmRuZBkqFbiw"
	return map[string]shape{
		"YAML, CIDs": {"# mine\n---\n- @a # x\n- '@b'\n- ipfs://@c z", "@a|@b|@c z"},
		"YAML, maps": {"- cid: @a\n  name: 007\n  meta:\n    prev: @c\n    tags:\n    - all\n" +
			"- {cid: @b, mode: direct, expires: 2090-01-02, name: ~, by: me}",
			`@a 007 prev=@c tags=["all"]|@b direct ends=2090|note: list: by`},
		"YAML, names": {"x: @a\n\"y 1\":\n  z.car: @b\n  w: {cid: @c}",
			"@a x|@b y 1/z.car|@c y 1/w"},
		"YAML, CIDs as keys": {"@a: x\n@b:\n  mode: direct\n@c:", "@a x|@b direct|@c"},
		"YAML, below keys": {"version: 1\nurl:\npins:\n- @a\nart:\n  cids: [@b]\n  old: [@c]",
			"@a|@b art|@c art/old|note: list: version"},
		"YAML, groups": {"- name: x\n  files: []\n- name: y\n  image: ipfs://@a",
			"@a y/image|note: list: name"},
		"YAML, further CIDs": {"root: @a\ndocs: @b", "@a|@b docs"},
		"YAML, documents":    {"cid: @a\n---\n---\n- @b\n...\n---\nx: @c", "@a|@b|@c x"},
		"YAML after bullets": {"- @a\n- name: y\n  cid: @b\n- @c", "@a|@b y|@c"},
		"YAML, end marker":   {"- @a\n...", "@a"},
		"YAML, long head":    {strings.Repeat("k: name, cid\n", 20) + "x: @a", "@a x|note: list: k"},
		"YAML, block":        {"cids: |\n  @a x\n  # y\n  @b", "@a x|@b"},
		"YAML, brackets":     {"cids: [\n  @a\n]", "@a"},
		"YAML, fenced":       {"```yaml\nx: @a\n```", "@a x"},
		"YAML, request":      {"- status: deleted\n  pin: {cid: @a}\n- cid: {/: @b}", "@b|note: deleted"},
		"YAML, CAR file":     {"- car: /x.car\n  name: x", "car=/x.car x"},
		"YAML, empty":        {"v: 1\npins: []", "note: list: v"},
		"YAML, aliases": {"- &d {cid: @a, copies: 2, name: &n x}\n- <<: *d\n  cid: @b\n- {cid: @c, name: *n}",
			"@a x copies=2|@b x copies=2|@c x"},
		"YAML, no pins": {"peers: [@old]\nremoved: [@b]\nabout: see @c\nx: @a",
			"@a x|note: list: about|note: key peers|note: key removed"},

		"YAML, slips": {"x: " + cut + "\ny: [@a, slip, {name: z}]\nz: {cid: }\nw: ipns://example.org",
			"fault: not a CID|@a y|fault: not a CID|fault: has no CID|fault: has no CID|fault: is a path"},
		"YAML, no dash":  {"- cid: @a\n  cid: @b", "fault: twice"},
		"YAML, two CIDs": {"@a: @b\nx: @a @b", "fault: as a key|fault: several CIDs"},
		"YAML, invalid":  {"# a\nx: @a\n---\ny: z: @b", "error: line 4"},

		"colon at the end": {"- @a\nError: cut off", "@a|fault: not a CID"},
		"colon in a name":  {"- @a Part 1: x\n- @b y:", "@a Part 1: x|@b y:"},
		"colon in an add":  {"added @a x: y", "@a x: y"},
		"colon in a file":  {"part 1: x.car", "car=part 1: x.car"},
		"colon in a label": {"CID:\n  @a\n  @b", "@a|@b"},
		"colon in a title": {"Pins: mine\n@a\n@b", "fault: not a CID|@a|@b"},
		"front matter":     {"---\nby: me\n---\n name,cid\n x: y,@a", "@a x: y|note: 3 lines of text"},
	}
}

func TestLimitsOfYAML(t *testing.T) {
	doubling := "k0: &k0 [x]\n"
	for i := range 25 {
		doubling += fmt.Sprintf("k%d: &k%[1]d [*k%d, *k%[2]d]\n", i+1, i)
	}
	long := strings.Repeat("x ", lineBytes/4)
	const large, deep = "more than 16 MiB or", "nested more than 32"
	for name, c := range map[string]shape{
		"bytes":         {strings.Repeat(" "+long+"\n", 257), large},
		"values":        {"y: [" + strings.Repeat("1,", yamlValues), large},
		"other breaks":  {"y:\n " + strings.Repeat("-\u0085", yamlValues) + "]", large},
		"aliases":       {doubling, large},
		"aliased text":  {"y: &y " + long + "\nz: [" + strings.Repeat("*y,", 300) + "]", large},
		"long text":     {"y: " + long + long + long, "longer than 128 KiB"},
		"depth":         {"y: " + strings.Repeat("[", 40) + strings.Repeat("]", 40), deep},
		"cycle":         {"y: &y [*y]", deep},
		"merged cycle":  {"y: &y {<<: *y}", deep},
		"unknown alias": {"y: *" + strings.Repeat("y", 1000), "invalid"},
	} {
		got := summary(strings.NewReader(expand("x: @a\n") + c.list))
		if !matches(got, "error: "+c.want) || len(got[0]) > 300 {
			t.Errorf("%s: got %.400q, want %q", name, got, c.want)
		}
	}
}

func TestLinesStream(t *testing.T) {
	for _, lines := range []string{"@a\n", "- @a\n", "- @a x: y\n", "Pins:\n@a\n",
		"@a:\n > a : PINNED\n"} {
		in := strings.NewReader(strings.Repeat(expand(lines), 10_000))
		err := Read(in, clusterapi.PinOptions{}, func(Entry) error { return io.ErrClosedPipe })
		if !errors.Is(err, io.ErrClosedPipe) || in.Len() == 0 {
			t.Errorf("%q: got %v, with %d bytes unread at the first entry", lines, err, in.Len())
		}
	}
}

// Under any keys, a CID appears in an entry, or causes a note or an error.
func FuzzYAML(f *testing.F) {
	fuzztest.Add(f, "pins", "cid", "name", "x")
	fuzztest.Add(f, "<<", "peers", "root", expand("@c"))
	f.Fuzz(func(t *testing.T, outer, key, sibling, value string) {
		want := expand("@b")
		pin := map[string]string{sibling: value}
		pin[key] = want
		text, err := yaml.Marshal(map[string]any{outer: []any{pin}})
		if err != nil {
			return
		}
		seen := false
		notes, err := ReadWithNotes(strings.NewReader(expand("x: @a\n---\n")+string(text)),
			clusterapi.PinOptions{}, func(e Entry) error {
				seen = seen || e.Err != nil || strings.Contains(fmt.Sprint(e), want)
				return nil
			})
		if !seen && err == nil && notes == nil {
			t.Errorf("the CID is lost in\n%s", text)
		}
	})
}
