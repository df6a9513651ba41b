package itest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// says runs a command, and checks that its output or its error has some texts.
func (cl *commandLine) says(command string, texts ...string) {
	cl.t.Helper()
	out := cl.run("", strings.Fields(command)...)
	for _, text := range texts {
		if !strings.Contains(out.stdout+out.stderr, text) {
			cl.t.Errorf("%s does not say %q: %+v", command, text, out)
		}
	}
}

// Two colleagues without the scope admin keep one website, and read each other's names.
func TestColleaguesShareAName(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "", "--peers", "1")
	admin, anna, ben := c.shell(), c.shell(), c.shell()
	admin.env = append(admin.env, "UNDERLAY_TOKEN="+adminToken)
	for name, u := range map[string]*commandLine{"anna": anna, "ben": ben} {
		token := strings.TrimSpace(admin.must("token", "create", "-q", "--scope=add,pin", name))
		u.env = append(u.env, "UNDERLAY_TOKEN="+token)
		testkit.WriteTree(t, u.dir, map[string]string{"site/index.html": "Shop", "site/prices.txt": name})
	}
	const publish = "publish --name=shop site"
	anna.must(strings.Fields(publish)...)
	ben.says(publish, "ask anna to share it")
	anna.says("names share shop ben", "shop is shared with ben")
	ben.must(strings.Fields(publish)...)
	c.must(nil, c.allShow("ben", "/ipns/shop/prices.txt"))
	ben.says("names set --spa shop", "a single-page app")
	ben.says("names down shop", "ask its owner, anna")
	admin.must("names", "rollback", "shop")
	ben.says("names history --versions shop", "  anna  ", "put live by the operator")
	ben.says("names ls", "  cluster  ", "single-page app; shared with ben")
	anna.says("names history", "  ben  ", "replaced prices.txt in shop", "added ben as an editor of")
	anna.says("names unshare shop ben", "shared with nobody")
	ben.says(publish, "ask anna to share it")

	token := strings.TrimSpace(admin.must("token", "create", "-q", "--scope=publish:shop", "deploy"))
	ben.env = append(ben.env, "UNDERLAY_TOKEN="+token)
	if out := ben.run("", strings.Fields(publish+" --spa")...); out.code != 0 ||
		strings.Contains(out.stderr, "not checked") {
		t.Errorf("a publish token: %+v", out)
	}
	c.must(nil, c.allShow("ben", "/ipns/shop/prices.txt"))
	ben.says("names history --versions shop", "put live by deploy")
	for name, want := range map[string]int{"shop": http.StatusOK, "other": http.StatusForbidden} {
		if got, _ := c.Peers[0].Try(http.MethodGet, "/names/"+name+"/blocks", token); got != want {
			t.Errorf("a publish token lists the blocks of %s: status %d", name, got)
		}
	}

	c.As(strings.TrimSpace(admin.must("token", "create", "-q", "--scope=add,pin", "carl")))
	_, err := c.Peers[0].RPC("name/publish", "/ipfs/"+InlineCID("other"), "key=shop")
	if err == nil || !strings.Contains(err.Error(), "belongs to anna") {
		t.Errorf("publishing with the key of another account: %v", err)
	}
	admin.must("account", "give", "anna", "cluster")
	admin.says("audit", " to the operator")
}
