package pinlist

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/parse"
)

// The lists have these CIDs in the place of @a and @b.
const cidA, cidB = "bafkqaalb", "bafkqaalc"

func lists() map[string][2]string {
	return map[string][2]string{
		"comments":     {"# mine\r\na # first\r\n\r\n b \n", "2 a|4 b"},
		"pin ls":       {"a recursive my #1\nb direct \n", "1 a my #1|2 b direct"},
		"CAR files":    {"/my x.car\nhttp://h/y.car?s=1", "1 car=/my x.car|2 car=http://h/y.car?s=1"},
		"table":        {"Name,CID\n\"x, y\",a\n\"z,b\n,@b", "2 a x, y|3 fault|4 @b"},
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
		"hash sign":    {"name,cid\n#1,@a\n\"#2\",@a\n# x, y\nb,@b", "2 fault|3 @a #2|5 @b b"},
		"disabled row": {"cid,name\n# @a,x\n@b,y", "3 @b y"},
		"more cells":   {"cid,name\n@a,x, y\n@b,z,", "2 fault|3 @b z"},
		"line break":   {"cid,name\n@a,\"x\n\n# y\"\n@b,z", "2 @a x # y|5 @b z"},
		"break before": {"name,cid\n\"x\ny\",@a\nz,@b", "2 @a x y|4 @b z"},
		"other header": {"File Name,IPFS CID,Size\nx,@a,3", "2 @a x"},
		"several CIDs": {"@a @b\n@a,@b\n@a # @b", "1 fault|2 fault|3 @a"},
		"names":        {"@a my x\n@b\ty.car\n@a, z # c", "1 @a my x|2 @b y.car|3 @a z"},
		"listings":     {"@a  x  all\n@a  -  all\n@a | y | PIN\n@a |  | PIN", "1 @a x|2 @a|3 @a y|4 @a"},
		"kubo":         {"added @a @b\n@a indirect through @b", "1 @a|2 @a"},
		"rows":         {`{"count":1,"rows":[{"ipfs_pin_hash":"a","metadata":{"name":"x"}}]}`, "1 a x"},
		"one page":     {"{\n \"count\": 2,\n \"results\": [{\"pin\":{\"cid\":\"a\"}}]}", "1 a|error"},
		"two pages": {`{"count":2,"results":[{"pin":{"cid":"a"}}]}{"results":[{"pin":{"cid":"b"}}]}`,
			"1 a|2 b"},
		"saved pin ls": {`{"Keys":{"a":{"Type":"direct","Name":"x"},"b":{"Type":"indirect"},"c":{}}}`,
			"1 a x direct|3 c"},
	}
}

func TestRead(t *testing.T) {
	for name, c := range lists() {
		var got []string
		defaults := api.PinOptions{Metadata: map[string]string{"shared": "map"}}
		expand := strings.NewReplacer("@a", cidA, "@b", cidB).Replace
		err := Read(strings.NewReader(expand(c[0])), defaults, func(e Entry) error {
			if c, err := parse.CID(e.Cid); err == nil {
				e.Cid = c.String()
			}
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
		if got := strings.Join(got, "|"); got != expand(c[1]) {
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
		`{"id":"a"}`:                               "no field cid",
		cidA + ",x":                                "needs a header",
		"x;" + cidA:                                "needs a header",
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
