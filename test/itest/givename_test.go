package itest

import (
	"net/http"
	"strings"
	"testing"
)

// A tenant that receives a name finds its key, also if the key was among the giver's own.
func TestGivenNameBringsItsKey(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "access: {tenants: true}", "--peers", "1")
	admin := c.Peers[0]
	tenant := func(name string) *Peer {
		_, token, err := admin.MakeToken(name, `"add", "pin"`)
		c.must(nil, err)
		return admin.As(token)
	}
	ann, bob := tenant("ann"), tenant("bob")
	c.must(ann.RPC("key/gen", "site"))
	c.must(ann.post("/names/site", `{"cid": "`+InlineCID("a page")+`"}`))
	c.must(admin.post("/names/site", `{"account": "bob"}`))
	if keys, err := ann.RPC("key/list"); err != nil || strings.Contains(keys, "site") {
		t.Errorf("the giver has the keys %s, %v, want none called site", keys, err)
	}
	c.must(bob.Do(http.MethodDelete, "/names/site"))
	c.must(bob.RPC("key/rm", "site"))
}
