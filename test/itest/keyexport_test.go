package itest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// Owners and administrators take the key of a name to a stock kubo. Nobody else gets it.
func TestKeyExport(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "1")
	p, u := c.Peers[0], c.shell()
	testkit.WriteTree(t, u.dir, map[string]string{"site/index.html": "Shop"})
	u.must("publish", "--name=office", "site")
	u.expect(5, "even in a trusted network", "names", "export", "office", "office.key")
	if _, err := os.Stat(filepath.Join(u.dir, "office.key")); err == nil {
		t.Error("a refused export leaves a file")
	}
	admin := strings.TrimSpace(u.must("token", "create", "-q", "--scope=admin", "root"))
	c.As(admin)
	u.env = append(u.env, "UNDERLAY_TOKEN="+admin)
	token := func(args ...string) string {
		return strings.TrimSpace(u.must(append([]string{"token", "create", "-q"}, args...)...))
	}
	owner := token("--scope=add,pin", "--for=anna", "--files", "a")
	editor := token("--scope=add,pin", "ben")
	other, reader := token("--scope=add,pin", "carl"), token("--scope=read", "--for=anna", "r")
	publisher := token("--scope=publish:shop", "--for=anna", "deploy")
	u.env = append(u.env, "UNDERLAY_TOKEN="+owner)
	u.must("publish", "--name=shop", "site")
	u.must("names", "share", "shop", "ben")
	c.As(owner)
	c.must(p.RPC("key/gen", "unused"))
	c.must(p.RPC("name/publish", "/ipfs/"+InlineCID("self"))) // she owns the name of self
	c.As(admin)
	self := strings.Fields(IPFS(t, "--api", Multiaddr(p.API), "--api-auth", "bearer:"+admin, "key",
		"list", "-l"))[0]

	exports := tryExports(t, p, []keyExport{
		{"the owner", owner, "shop", 200},
		{"the owner of a key without a name", owner, "unused", 200},
		{"an administrator", admin, "shop", 200},
		{"an administrator", admin, "self", 200},
		{"the publisher of self", owner, "self", 403},
		{"the publisher of self", owner, self, 403},
		{"an account", owner, "office", 403},
		{"another account", other, "shop", 403},
		{"an editor", editor, "shop", 403},
		{"the owner's publishing token", publisher, "shop", 403},
		{"the owner's read-only token", reader, "shop", 403},
		{"nobody", "", "shop", 401},
		{"the owner", owner, "none", 404},
	})
	key := u.leavesWith("shop")
	u.env = append(u.env, "UNDERLAY_TOKEN="+admin)
	u.must("account", "tenants", "on")
	c.As(other)
	c.must(p.RPC("key/list")) // creates his self
	c.As(admin)
	exports += tryExports(t, p, []keyExport{
		{"a tenant that owns it", owner, "shop", 200},
		{"another tenant", other, "shop", 404},
		{"a tenant", other, "self", 403},
	})
	audit := u.must("audit")
	if got := strings.Count(audit, "export the key"); got != exports+2 {
		t.Errorf("%d of %d exports are audited:\n%s", got, exports+2, audit)
	}
	if strings.Contains(audit+p.log(t), base64.StdEncoding.EncodeToString(key)) {
		t.Error("a log has the key")
	}
}

// keyExport is a request for a key, with its expected status.
type keyExport struct {
	who, token, name string
	want             int
}

// tryExports sends requests, and returns how many keys they got.
func tryExports(t *testing.T, p *Peer, rows []keyExport) (exports int) {
	for _, row := range rows {
		got, body, err := p.tryBody(http.MethodPost, "/names/"+row.name+"/export", row.token)
		if got != row.want || strings.Contains(body, `"key":`) != (got == http.StatusOK) {
			t.Errorf("%s exports %s: status %d, %v, want %d", row.who, row.name, got, err, row.want)
		}
		if got == http.StatusOK {
			exports++
		}
	}
	return exports
}

// leavesWith exports the key of a name twice, checks that stock kubo imports it, and returns it.
func (cl *commandLine) leavesWith(name string) []byte {
	t, file := cl.t, filepath.Join(cl.dir, "saved.key")
	var saved api.ExportedKey
	if err := json.Unmarshal([]byte(cl.must("names", "export", "--json", name, file)),
		&saved); err != nil || saved.Key != nil || saved.Target == "" {
		t.Errorf("the output has a key or no target: %v", err)
	}
	cl.expect(2, "exists", "names", "export", name, file)
	key, err := os.ReadFile(file)
	piped := exec.Command(cl.exe, "names", "export", name, "-")
	piped.Env = cl.env
	if out, _ := piped.Output(); err != nil || !bytes.Equal(key, out) {
		t.Fatalf("the file and standard output differ: %v", err)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is not private: %v", err)
	}
	if _, err := exec.LookPath("script"); err == nil {
		screen, _ := cl.atATerminal("dumb", "", "names export "+name+" -")
		if !strings.Contains(screen, "name a file") {
			t.Error("the key is printed to a terminal")
		}
	}
	repo := "--repo-dir=" + t.TempDir()
	IPFS(t, repo, "init", "--empty-repo", "--profile=test")
	got := strings.TrimSpace(IPFS(t, repo, "key", "import", "mine", file))
	if got != saved.IPNS || !strings.Contains(cl.must("names", "ls", "--json"), got) {
		t.Errorf("stock kubo has the name %s, want %s", got, saved.IPNS)
	}
	return key
}
