package s3

import (
	"encoding/json"
	"strings"
	"testing"
)

const day = "<Expiration><Days>1</Days></Expiration>"

func document(rule string) []byte {
	return []byte("<LifecycleConfiguration><Rule><Status>Enabled</Status>" + rule +
		"</Rule></LifecycleConfiguration>")
}

func TestParseRules(t *testing.T) {
	for name, c := range map[string]struct{ rule, want string }{
		"older form": {"<Prefix>a</Prefix>" + day, `[{"prefix":"a","days":1}]`},
		"filter": {"<Filter><And><Prefix>a</Prefix><Tag><Key>k</Key><Value>v</Value></Tag>" +
			"<ObjectSizeGreaterThan>0</ObjectSizeGreaterThan></And></Filter>" + day,
			`[{"prefix":"a","tags":{"k":"v"},"above":0,"days":1}]`},
		"disabled":        {"<Status>Disabled</Status>" + day, "null"},
		"misspelt filter": {"<Filter><Prefx>a</Prefx></Filter>" + day, "Prefx is not supported"},
		"transition":      {"<Transition/>", "Transition is not supported"},
		"no days":         {"<Expiration><Days>0</Days></Expiration>", "InvalidArgument"},
		"at noon":         {"<Expiration><Date>2030-01-01T12:00:00Z</Date></Expiration>", "midnight"},
	} {
		rules, err := parseRules(document(c.rule))
		got, _ := json.Marshal(rules)
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.Contains(string(got), c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func FuzzParseRules(f *testing.F) {
	f.Add(document(day))
	f.Fuzz(func(t *testing.T, data []byte) {
		rules, _ := parseRules(data)
		for _, r := range rules {
			if min(r.Days, r.EarlierDays, r.EarlierKept, r.UploadDays) < 0 {
				t.Errorf("got the rule %+v", r)
			}
		}
	})
}
