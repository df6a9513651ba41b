package s3

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/fuzztest"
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

func TestRulesAreAppliedOrRefused(t *testing.T) {
	const tag, abort = "<Tag><Key>k</Key><Value>v</Value></Tag>", "<AbortIncompleteMultipartUpload>" +
		"<DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>"
	rule := func(text string) string { return string(document(text)) }
	filtered := func(text string) string { return rule("<Filter>" + text + "</Filter>" + day) }
	earlier := func(text string) string {
		return rule(day + "<NoncurrentVersionExpiration>" + text + "</NoncurrentVersionExpiration>")
	}
	const size = "<ObjectSizeLessThan>9</ObjectSizeLessThan>"
	for name, faulty := range map[string]string{
		"text as a filter":   filtered("logs/"),
		"attribute":          rule(`<Filter Prefix="logs/"/>` + day),
		"element in a value": filtered("<Prefix><Value>logs/</Value></Prefix>"),
		"repeated prefix":    filtered("<Prefix>logs/</Prefix><Prefix/>"),
		"second prefix":      rule("<Prefix>a</Prefix><Filter><Prefix>b</Prefix></Filter>" + day),
		"prefix beside And":  filtered("<Prefix>a</Prefix><And><Prefix>b</Prefix></And>"),
		"size beside And":    filtered(size + "<And>" + size + "</And>"),
		"repeated tag":       filtered("<And>" + tag + tag + "</And>"),
		"misspelt value":     filtered("<Tag><Key>k</Key><Valu>v</Valu></Tag>"),
		"repeated status":    rule("<Status>Disabled</Status>" + day),
		"repeated days":      rule("<Expiration><Days>90</Days><Days>1</Days></Expiration>"),
		"unknown expiration": rule("<Expiration><Days>1</Days><Hours>1</Hours></Expiration>"),
		"misspelt versions": earlier(
			"<NoncurrentDays>1</NoncurrentDays><NewerNonCurrentVersions>9</NewerNonCurrentVersions>"),
		"versions alone":  earlier("<NewerNoncurrentVersions>9</NewerNoncurrentVersions>"),
		"uploads by tag":  rule("<Filter>" + tag + "</Filter>" + abort),
		"uploads by size": rule("<Filter>" + size + "</Filter>" + abort),
		"markers by tag": rule("<Filter>" + tag + "</Filter><Expiration><ExpiredObjectDeleteMarker>" +
			"true</ExpiredObjectDeleteMarker></Expiration>"),
		"misspelt rule":   strings.Replace(rule(day), "<Rule>", "<rule/><Rule>", 1),
		"second document": rule(day) + rule(day),
		"trailing text":   rule(day) + "x",
	} {
		if rules, err := parseRules([]byte(faulty)); err == nil {
			t.Errorf("%s: got the rules %+v, want a refusal", name, rules)
		}
	}
	disabled := `<?xml version="1.0"?>
		<LifecycleConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/"> <!-- later -->
		<Rule><Status>Disabled</Status><Prefix/><Filter/>` + day + "</Rule></LifecycleConfiguration>\n"
	if rules, err := parseRules([]byte(disabled)); rules != nil || err != nil {
		t.Errorf("a disabled rule: got %+v, %v, want no rules", rules, err)
	}
}

func FuzzParseRules(f *testing.F) {
	fuzztest.Add(f, document(day))
	f.Fuzz(func(t *testing.T, data []byte) {
		rules, _ := parseRules(data)
		for _, r := range rules {
			if min(r.Days, r.EarlierDays, r.EarlierKept, r.UploadDays) < 0 {
				t.Errorf("got the rule %+v", r)
			}
		}
	})
}
