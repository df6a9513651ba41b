package s3

import (
	"fmt"
	"strings"

	"github.com/versity/versitygw/auth"
)

func testPolicyForms(c caller) {
	c.put("open/a", hello)
	c.put("closed/a", hello)
	other := c.withNewBucket("-other")
	other.put("open/a", hello)
	bob := c.as(c.bob)
	for _, row := range []struct {
		action, resource string
		want             string // Bob's statuses for the list, open/a and closed/a; "": refused
	}{
		{`"*"`, `"ARN:BUCKET/open/*"`, "403 200 403"},
		{`["*"]`, `["ARN:BUCKET","ARN:BUCKET/*"]`, "200 200 200"},
		{`"s3:GetObject"`, `"ARN:BUCKET/open/*"`, "403 200 403"},
		{`"s3:GetObject"`, `"*"`, "403 200 200"},
		{`"s3:GetObject"`, `"ARN:*/open/*"`, "403 200 403"},
		{`["s3:GetObject","s3:ListBucket"]`, `"ARN:policy-*"`, "200 200 200"},
		{`"s3:*"`, `"ARN:p?licy-forms"`, "200 403 403"},
		{`"s3:GetObject"`, `"ARN:p?licy-forms"`, ""},
		{`"s3:GetObject"`, `"ARN:other-*/*"`, ""},
		{`"s3:GetObject"`, `"ARN:*-other/*"`, ""},
		{`"s3:Fly"`, `"*"`, ""}, {`[]`, `"*"`, ""}, {`"*"`, `"ARN:*/${aws:username}"`, ""},
	} {
		statement := strings.NewReplacer("ARN:", auth.ResourceArnPrefix, "BUCKET", c.bucket).Replace(
			`{"Effect":"Allow","Principal":"bob","Action":` + row.action + `,"Resource":` +
				row.resource + "}")
		for _, policy := range []string{policyWith(statement), `{"Statement": ` + statement + "}"} {
			if row.want == "" {
				c.send("PUT ?policy", policy).fails(400, malformedPolicy)
				continue
			}
			other.as(c.bob).send("PUT ?policy", policy).denied()
			c.send("PUT ?policy", policy).is(204)
			c.do("GET ?policy").shows(200, policy)
			if got := fmt.Sprint(bob.do("GET").status, bob.do("GET /open/a").status,
				bob.do("GET /closed/a").status); got != row.want {
				c.t.Errorf("%s: got %s, want %s", policy, got, row.want)
			}
			other.as(c.bob).do("GET /open/a").denied()
			// Members of earlier releases pass the stored policy to versitygw unchanged.
			if _, err := auth.ParsePolicyDocument([]byte(c.stored().Documents[docPolicy])); err != nil {
				c.t.Errorf("%s: the library cannot read the stored form: %v", policy, err)
			}
		}
	}
	c.send("PUT ?policy", `{"Statement":{"Effect":"Deny","Principal":"*","Action":"*","Resource":"*",`+
		`"Condition":{"Bool":{"aws:SecureTransport":false}}}}`).is(204)
	c.do("GET /open/a").denied()
	replaced := policyWith(rule("Allow", "bob", "GetObject", "/*"))
	c.storeUnchecked(docPolicy, replaced)
	c.do("GET ?policy").shows(200, strings.ReplaceAll(replaced, "BUCKET", c.bucket))
	c.storeUnchecked(docPolicy, "")
	c.do("GET ?policy").fails(404, "NoSuchBucketPolicy")
}
