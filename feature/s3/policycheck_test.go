package s3

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/fuzztest"
)

const denial = `{"Effect":"Deny","Principal":"*","Action":"s3:GetObject",` +
	`"Resource":"arn:aws:s3:::b/x"}`

func edited(from, to string) string { return strings.Replace(denial, from, to, 1) }

func with(element string) string { return edited("}", ","+element+"}") }

func when(operator, key, value string) string {
	return with(fmt.Sprintf(`"Condition":{%q:{%q:%s}}`, operator, key, value))
}

func TestCheckPolicy(t *testing.T) {
	const address = `{"aws:SourceIp":"192.0.2.1"}`
	for _, c := range []struct{ statement, want string }{
		{denial, ""},
		{edited("Effect", "effect"), ""},
		{with(`"Sid":"a","Condition":null`), ""},
		{edited(`"*"`, `{"AWS":["ann"]}`), ""},
		{when("ForAnyValue:StringLikeIfExists", "AWS:referer", `["a","b"]`), ""},
		{when("Bool", "aws:SecureTransport", "false"), ""},
		{when("NumericLessThan", "s3:max-keys", "10"), ""},
		{when("DateLessThan", "aws:CurrentTime", `"2030-01-01T00:00:00Z"`), ""},

		{edited("Principal", "NotPrincipal"), "NotPrincipal"},
		{edited("Action", "NotAction"), "NotAction"},
		{with(`"NotResource":"arn:aws:s3:::b/y"`), "NotResource"},
		{with(`"Conditions":{}`), "Conditions"},
		{edited(`"Principal":"*",`, ""), "Principal is missing"},
		{edited(`"Action":"s3:GetObject",`, ""), "Action is missing"},
		{with(`"Effect":"Allow"`), "twice"},
		{with(`"EFFECT":"Allow"`), "twice"},
		{with(`"Reſource":"arn:aws:s3:::b/y"`), "twice"},
		{with(`"\u0045ffect":"Allow"`), "twice"},
		{edited(`"*"`, `{"AWS":"ann","CanonicalUser":"bob"}`), "CanonicalUser"},
		{edited(`"*"`, `{"AWS":"ann","AWS":"bob"}`), "twice"},
		{edited("b/x", "b/${aws:username}"), "variable"},
		{edited("b/x", `b/\u0024{aws:username}`), "variable"},
		{when("StringLike", "s3:prefix", `["a","${aws:userid}/*"]`), "variable"},
		{when("StringNotEquals", "aws:username", `"ann"`), "aws:username"},
		{when("StringLike", "aws:userid", `"a*"`), "aws:userid"},
		{when("ArnLike", "aws:PrincipalArn", `"*"`), "aws:PrincipalArn"},
		{when("NumericGreaterThan", "aws:MultiFactorAuthAge", "1"), "MultiFactor"},
		{when("DateGreaterThan", "aws:CurrentTime", `"2030-01-01"`), "2030-01-01"},
		{when("NumericGreaterThan", "aws:CurrentTime", "1"), "cannot compare"},
		{when("NumericGreaterThan", "s3:max-keys", `"ten"`), "ten"},
		{when("Bool", "aws:SecureTransport", `"no"`), "cannot compare"},
		{when("Null", "aws:Referer", `"1"`), "cannot compare"},
		{when("IpAddress", "aws:Referer", `"192.0.2.1"`), "cannot compare"},
		{when("StringEquals", "aws:Referer", "[]"), "no value"},
		{with(`"Condition":{"IpAddress":{}}`), "no key"},
		{with(`"Condition":{"IpAddress":` + address + `,"IpAddress":` + address + `}`), "twice"},
		{when("StringLike", "aws:Referer", `"a","aws:Referer":"b"`), "twice"},
		{denial + `],"Statement":[` + denial, "twice"},
		{denial + `],"Statements":[` + denial, "Statements"},
		{denial + `]}{"Statement":[`, "malformed"},
		{denial + ",null", "malformed"},
	} {
		err := checkPolicy([]byte(`{"Version":"2012-10-17","Id":"a","Statement":[` + c.statement + "]}"))
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.statement, err, c.want)
		}
	}
}

func TestWidestDenial(t *testing.T) {
	const action, object = `"s3:GetObject"`, `"arn:aws:s3:::b/x"`
	const actions, objects = `"s3:*"`, `["arn:aws:s3:::b","arn:aws:s3:::b/*"]`
	for _, c := range []struct{ statement, action, resource string }{
		{edited("Principal", "NotPrincipal"), action, object},
		{when("StringEquals", "aws:username", `"ann"`), action, object},
		{edited("b/x", "b/${aws:username}"), action, objects},
		{edited("Action", "NotAction"), actions, objects},
		{with(`"Resources":"arn:aws:s3:::b/y"`), actions, objects},
		{`{"Effect":"Allow","effect":"Deny"}`, actions, objects},
	} {
		s, denies := widestDenial([]byte(c.statement), "b")
		got, err := json.Marshal(s)
		want := `{"Effect":"Deny","Principal":"*","Action":` + c.action + `,"Resource":` +
			c.resource + "}"
		if !denies || err != nil || string(got) != want {
			t.Errorf("%s: got %s, %t, %v, want %s", c.statement, got, denies, err, want)
		}
	}
	if _, denies := widestDenial([]byte(`{"Effect":"Allow","NotAction":"s3:*"}`), "b"); denies {
		t.Error("a faulty grant locks the owner out")
	}
}

func FuzzCheckPolicy(f *testing.F) {
	fuzztest.Add(f, []byte(`{"Statement":[`+when("Bool", "aws:SecureTransport", "false")+"]}"))
	f.Fuzz(func(t *testing.T, policy []byte) {
		widestDenial(policy, "b")
		if listed, err := rewritePolicy(policy, expandWildcard); err == nil && !json.Valid(listed) {
			t.Errorf("got the malformed policy %s", listed)
		}
		if checkPolicy(policy) == nil && !json.Valid(policy) {
			t.Error("malformed JSON was accepted")
		}
	})
}

// These actions are refused, although versitygw knows them.
func testUnknownActions(c caller) {
	for _, action := range []string{"GetIncompleteUpload", "PutObjectAnnotation", "ListObject*"} {
		c.send("PUT ?policy", policyWith(rule("Allow", "bob", action, "/*"))).
			fails(400, malformedPolicy)
	}
	c.setPolicy(rule("Allow", "bob", "GetObject*", "/*"))
}
