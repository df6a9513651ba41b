package itest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/testkit"
)

// An owner's list goes on after the advised first token, and names the pins that it leaves out.
func TestListAfterTheFirstToken(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "1")
	u, p := c.shell(), c.Peers[0]
	p.mustAdd(t, []byte("first"), "")
	u.must("publish", "--pins", "archive")
	const advice = "token create --scope=admin --for cluster owner"
	for _, text := range []string{u.run("", "names", "export", "archive", "key").stderr,
		u.must("token", "create", "--help"),
		docs.ReadPage(t, "docs/use/come-back.md").Take("token create")} {
		if !strings.Contains(text, advice) {
			t.Errorf("%q is not in\n%s", advice, text)
		}
	}
	token := strings.TrimSpace(u.must(strings.Fields(advice)...))
	c.As(token)
	u.env = append(u.env, "UNDERLAY_TOKEN="+token)
	p.mustAdd(t, []byte("second"), "")
	_, other, err := p.MakeToken("ann", `"add"`)
	testkit.Must(t, err)
	p.As(other).mustAdd(t, []byte("third"), "")
	for _, command := range []string{"publish --pins archive", "status"} {
		u.says(command, "2 pins")
		u.says(command, "pins of the account cluster")
		u.says(command, "leaves out 1 pin of other accounts")
	}
}

func TestConsoleShowsTenantsTheirOwnMirrors(t *testing.T) {
	t.Parallel()
	p := startOrigin(t)
	u := newUser(t)
	u.env = append(u.env, "UNDERLAY_API="+p.API, "UNDERLAY_TOKEN="+p.token)
	u.must("account", "tenants", "on")
	_, tenant, err := p.MakeToken("ann", `"pin"`)
	testkit.Must(t, err)
	for name, token := range map[string]string{"own": tenant, "foreign": p.token} {
		u.must("mirror", p.mustAdd(t, []byte(name), ""), "--name", name, "--max=1MB", "--token", token)
	}
	raw, err := p.As(tenant).Do(http.MethodGet, p.API+"/ui/buckets")
	page := string(raw)
	if !strings.Contains(page, `"mirror-own"`) || strings.Contains(page, "foreign") ||
		strings.Contains(page, "/ui/pins") {
		t.Errorf("got %s, %v", page, err)
	}
}
