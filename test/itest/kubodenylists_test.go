package itest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// kubosRefusal ends the error for content on one of kubo's denylists.
const kubosRefusal = "is blocked and cannot be provided"

// Kubo's own denylists stop each command, on whichever copy of the node it runs.
func TestKuboDenylists(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	testkit.WriteTree(t, home, map[string]string{"ipfs/denylists/own.deny": "# no rule yet\n"})
	linked := InlineCID("linked")
	c := startWithEnv(t, []string{"XDG_CONFIG_HOME=" + home,
		"IPFS_NS_MAP=denied.example:/ipfs/" + linked + ",open.example:/ipfs/" + linked},
		"--peers", "1", "--config",
		settingsFile(t, "api: {admin_token: "+adminToken+"}\naccess: {tenants: true}\n"))
	c.As(adminToken)
	p := c.Peers[0]
	must := func(answer string, err error) string { t.Helper(); testkit.Must(t, err); return answer }
	dir := must(p.AddTree(map[string][]byte{"cid": []byte("denied by its CID"),
		"path": []byte("denied by its path"), "open": []byte("open")}))
	file := p.mustField(t, "Hash", "files/stat", "/ipfs/"+dir+"/cid")
	publish := func(key, target string) string {
		if key != "self" {
			must(p.RPC("key/gen", key))
		}
		return "/ipns/" + p.mustField(t, "Name", "name/publish", target, "allow-offline=true", "key="+key)
	}
	name, folder := publish("self", "/ipfs/"+dir+"/open"), publish("folder", "/ipfs/"+dir)
	indirect := publish("indirect", name)
	const leaf = "denied leaf" // the second of a file
	long := p.mustAdd(t, []byte("public leaf"+leaf), "raw-leaves=true&chunker=size-11")
	must(p.RPC("files/cp", "/ipfs/"+long, "/long"))
	appendRules(t, filepath.Join(home, "ipfs/denylists/own.deny"), "/ipfs/"+file,
		"/ipfs/"+p.mustAdd(t, []byte(leaf), "raw-leaves=true"),
		"/ipfs/"+dir+"/path", name, folder+"/open", "/ipns/denied.example")
	Eventually(t, time.Minute, func() error { return wantDenied(p, "cat?arg=/ipns/denied.example") })

	names := []string{name, "ipns://" + name[len("/ipns/"):], folder + "/open", "/ipns/denied.example"}
	paths := []string{"/ipfs/" + file, "/ipfs/" + dir + "/cid", "/ipfs/" + dir + "/path",
		folder + "/cid"}
	tenant := p.As(mustToken(t, p, `"read", "add", "pin"`))
	for _, offline := range []string{"offline=false", "offline=true"} {
		for _, client := range []*Peer{p, tenant} {
			checkDenied(t, client, offline, append(paths, names...), "cat?arg=%s", "get?arg=%s",
				"ls?arg=%s", "refs?arg=%s", "resolve?arg=%s", "block/get?arg=%s", "block/stat?arg=%s",
				"dag/get?arg=%s", "dag/resolve?arg=%s", "dag/stat?arg=%s", "dag/export?arg=%s",
				"pin/add?arg=%s", "pin/update?arg="+dir+"&arg=%s", "files/stat?arg=%s",
				"files/cp?arg=%s&arg=/copy", "name/publish?allow-offline=true&arg=%s",
				"object/diff?arg="+dir+"&arg=%s", "object/patch/add-link?arg="+dir+"&arg=x&arg=%s")
			checkDenied(t, client, offline, append(names, "denied.example"), "name/resolve?arg=%s",
				"name/resolve?nocache=true&arg=%s", "name/resolve?stream=true&arg=%s")
			checkDenied(t, client, offline, []string{dir, long}, "dag/export?arg=%s")
			for _, open := range []string{dir + "/open", "/ipns/open.example"} {
				must(client.RPC("cat", open, offline))
			}
			must(client.RPC("ls", folder, offline))
		}
		checkDenied(t, p, offline, []string{"true"}, "name/resolve?recursive=%s") // of self
		if got, err := p.RPC("files/read", "/long", offline); err == nil {
			t.Errorf("files read with %s does not stop at a denied leaf: %q", offline, got)
		}
	}
	checkDenied(t, p, "", []string{indirect}, "cat?arg=%s", "name/resolve?arg=%s")
	if car := must(p.RPC("dag/export", dir, "local-only=true")); strings.Contains(car, "by its CID") ||
		!strings.Contains(car, "open") {
		t.Errorf("dag export --local-only does not leave out just the denied block: %q", car)
	}
	for _, path := range []string{name, "/ipns/denied.example", "/ipfs/" + dir + "/cid"} {
		if _, err := p.Do(http.MethodPost, p.REST+"/pins"+path); err == nil ||
			!strings.Contains(err.Error(), kubosRefusal) {
			t.Errorf("POST /pins%s: %v", path, err)
		}
	}
}

// mustField calls a command of the RPC API, and returns one field of its response.
func (p *Peer) mustField(t *testing.T, name, command string, args ...string) string {
	t.Helper()
	answer, err := p.RPC(command, args...)
	value, err := textField([]byte(answer), name, err)
	testkit.Must(t, err)
	return value
}

// appendRules adds lines to a list, which a running node follows.
func appendRules(t *testing.T, list string, rules ...string) {
	t.Helper()
	f, err := os.OpenFile(list, os.O_APPEND|os.O_WRONLY, 0)
	testkit.Must(t, err)
	_, err = f.WriteString(strings.Join(rules, "\n") + "\n")
	testkit.Must(t, err)
	testkit.Must(t, f.Close())
}

// checkDenied calls each command with each argument.
func checkDenied(t *testing.T, p *Peer, options string, arguments []string, commands ...string) {
	t.Helper()
	for _, command := range commands {
		for _, argument := range arguments {
			if err := wantDenied(p, fmt.Sprintf(command, argument)+"&"+options); err != nil {
				t.Error(err)
			}
		}
	}
}

// wantDenied fails unless a call ends with kubo's refusal, before or after its first byte.
func wantDenied(p *Peer, call string) error {
	answer, err := p.Do(http.MethodPost, p.API+"/api/v0/"+call)
	if err == nil || !strings.Contains(err.Error(), kubosRefusal) {
		return fmt.Errorf("%s is not denied: %.60q, %v", call, answer, err)
	}
	return nil
}
