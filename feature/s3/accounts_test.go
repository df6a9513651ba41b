package s3

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// A cached signing key serves only the secret that it was derived from, and only while its access
// key is valid.
func testSigningKeys(c caller) {
	first := c.as(c.newKey(c.t, `{"id": "renewed", "secret": "the first secret"}`))
	first.do("GET //").is(200)
	first.do("GET //", "X-Amz-Security-Token: any").fails(400, "InvalidToken")
	temporary := first
	temporary.key.ID = "ASIA" + first.key.ID
	temporary.do("GET //").fails(400, "InvalidToken")

	c.manage("DELETE s3keys/renewed", "").is(204)
	first.do("GET //").fails(403, "InvalidAccessKeyId")

	second := c.as(c.newKey(c.t, `{"id": "renewed", "secret": "the second secret"}`))
	first.do("GET //").fails(403, "SignatureDoesNotMatch")
	second.do("GET //").is(200)
}

// The name of a token or of an imported key renews its account, unless that has private objects.
func testRenewals(c caller) {
	for kind, fields := range map[string]string{"tokens": `"name": "NAME", "scopes": ["add", "pin"]`,
		"s3keys": `"id": "NAME", "secret": "a long secret"`} {
		fields = strings.ReplaceAll(fields, "NAME", "successor-"+kind)
		// create returns the account of a credential that it creates and revokes.
		create := func(more string) string {
			var made api.Grant
			answer := c.manage("POST "+kind, "{"+fields+more+"}").is(201)
			testkit.Must(c.t, json.Unmarshal([]byte(answer.body), &made))
			c.manage("DELETE "+kind+"/"+made.ID, "").is(204)
			return made.Account
		}
		account := create("")
		withBucket := func(bucketKind string) caller {
			key := c.newKey(c.t, fmt.Sprintf(`{"for": %q, "kind": %q}`, account, bucketKind))
			return c.as(key).withNewBucket("-" + kind + "-" + bucketKind)
		}
		withBucket(api.OnIPFS).put("key", "public")
		private := withBucket(api.Private)
		if got := create(""); got != account {
			c.t.Errorf("%s, without private objects: got the account %s, want %s", kind, got, account)
		}
		private.put("key", "private")
		c.manage("POST "+kind, "{"+fields+"}").is(409, "--for", account)
		if got := create(fmt.Sprintf(`, "for": %q`, account)); got != account {
			c.t.Errorf("%s, with the account named: got %s, want %s", kind, got, account)
		}
	}
}
