package pinlist

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

func lists() map[string][2]string {
	return map[string][2]string{
		"comments":     {"# mine\r\na # first\r\n\r\n b \n", "2 a|4 b"},
		"pin ls":       {"a recursive my #1\nb direct \n", "1 a my #1|2 b direct"},
		"CAR files":    {"/my x.car\nhttp://h/y.car?s=1", "1 car=/my x.car|2 car=http://h/y.car?s=1"},
		"table":        {"Name,CID\n\"x, y\",a\n\"z,b\n,c", "2 a x, y|3 fault|4 c"},
		"spreadsheet":  {"\ufeffIPFS Hash;File Name\na;x", "2 a x"},
		"title":        {"sep=;\n// a\nMy pins\n\nName;CID\n;\nx;a", "3 My pins|7 a x"},
		"tabs":         {"name\tcid\n\ta", "2 a"},
		"UTF-16":       {"\xff\xfe[\x00\"\x00a\x00\"\x00]\x00", "1 a"},
		"array":        {` [{"cid":"a","name":"x"}, 7, "b"]`, "1 a x|2 fault|3 b"},
		"fenced":       {"```\na\n```", "2 a"},
		"fenced array": {"# mine\n```json\n [\"a\"]\n```\n", "1 a"},
		"cut array":    {`["a"`, "1 a|error"},
		"slips": {`{"cid":"a","replication_factor_min":"1"}` + "\n" + `{"cid":"b","mode":"x"}` + "\nc",
			"1 fault|2 fault|3 c"},
		"link":    {`{"root":{"/":"a"}}`, "1 a"},
		"service": {`{"pin":{"cid":"a","name":"x","meta":{"k":"v"}}}` + "\nb", "1 a x v|2 b"},
		"Pinata":  {`[{"ipfs_pin_hash":"a","metadata":{"name":"x","keyvalues":{"k":1}}}]`, "1 a x 1"},
		"shards": {`[{"cid":"a","type":"meta-pin","mode":"direct"},{"cid":"b","type":"shard-pin"}]`,
			"1 a|2 b shard"},
	}
}

func TestRead(t *testing.T) {
	for name, c := range lists() {
		var got []string
		defaults := api.PinOptions{Metadata: map[string]string{"shared": "map"}}
		err := Read(strings.NewReader(c[0]), defaults, func(e Entry) error {
			text := fmt.Sprintln(e.Number, e.Cid, e.Name, e.Metadata["k"])
			switch {
			case e.Err != nil:
				text = fmt.Sprint(e.Number, " fault")
			case e.CAR != "":
				text += "car=" + e.CAR
			case e.Shard:
				text += "shard"
			case e.Mode == api.PinModeDirect:
				text += "direct"
			}
			got = append(got, strings.Join(strings.Fields(text), " "))
			return nil
		})
		if err != nil {
			got = append(got, "error")
		}
		if got := strings.Join(got, "|"); got != c[1] {
			t.Errorf("%s: got %q, want %q", name, got, c[1])
		}
	}
}

func TestSlipsAreNamed(t *testing.T) {
	for list, want := range map[string]string{
		`{"cid":"a","replication_factor_min":"1"}`: "replication_factor_min must be a number; remove",
		`{"cid":"a","name":2024}`:                  "name must be a text in quotes",
		`{"cid":“a”}`:                              "column 8 has a typographic quote (“)",
		"{\"cid\":\u00a0\"a\"}":                    "column 8 has a non-breaking space",
		`{"cid":"a",}`:                             "column 12 has the character }; check the commas",
		"{\n":                                      "the object is incomplete",
		"# a\n[\n\"a\",\n{\n'cid':'b'}\n]\n":       "line 5 has the character '",
	} {
		err := Read(strings.NewReader(list), api.PinOptions{}, func(e Entry) error { return e.Err })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", list, err, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, c := range lists() {
		f.Add(c[0])
	}
	f.Fuzz(func(t *testing.T, text string) {
		last := 0
		_ = Read(strings.NewReader(text), api.PinOptions{}, func(e Entry) error {
			if e.Number <= last {
				t.Errorf("entry %d follows %d", e.Number, last)
			}
			last = e.Number
			return nil
		})
	})
}
