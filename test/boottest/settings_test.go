package boottest

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

const (
	ownSettings = "/underlay/" + clusterName + "/settings"
	purgeToken  = "a-token-that-only-the-parameter-has"
)

// saveSettings stores settings as the operator does, and puts their version into the user data.
func (c *cluster) saveSettings(text string) (output string, err error) {
	c.t.Helper()
	file := testkit.TempFile(c.t, "settings.yaml", text)
	cmd := exec.Command(filepath.Join(root, "bin/underlay"), "aws", "save-settings", c.name, file)
	cmd.Env = []string{"AWS_REGION=" + regionName, "AWS_ENDPOINT_URL=http://" + regionAddr,
		"AWS_ACCESS_KEY_ID=" + operatorKey, "AWS_SECRET_ACCESS_KEY=secret"}
	out, err := cmd.CombinedOutput()
	if err == nil {
		c.settings = strings.TrimSpace(string(out))
		c.release(os.Getenv(packageVar))
	}
	return string(out), err
}

// TestOwnSettings follows a setting and a secret from the operator to a replaced machine. A machine
// that is missing its secret must tell the stack, say why, and start after the repair.
func TestOwnSettings(t *testing.T) {
	c := newCluster(t)
	purged := c.servePurges()
	c.store.PutPlain(genesisName+"-links", "http://Gateway.test http://api.test:9098")
	settings := "gateway:\n  sites_domain: sites.test\n  trusted_proxies: [cloudflare]\n" +
		"  purge_url: http://" + regionAddr + ":81/purge\n  purge_token_file: ssm:purge-token\n"
	if out, err := c.saveSettings(settings); err == nil || !strings.Contains(out, "does not exist") {
		t.Fatalf("save settings without their secret: got %v, %s, want a refusal", err, out)
	}
	c.store.Put(ownSettings+"/purge-token", purgeToken)
	if out, err := c.saveSettings(settings); err != nil {
		t.Fatalf("save settings: %v\n%s", err, out)
	}
	c.form()

	c.store.Put(ownSettings, "gateway.sites_domain: not-deployed.test")
	c.store.Delete(ownSettings + "/purge-token")
	i := c.replace("b")
	c.awaitSignal("SlotB FAILURE", i)
	itest.Eventually(t, waitTimeout, func() error {
		return i.says("cloud-final", ownSettings+"/purge-token does not exist")
	})
	c.store.Put(ownSettings+"/purge-token", purgeToken)
	c.awaitSignal("SlotB", i)

	for _, step := range [][2]string{
		{"publish --name=list /etc/fstab", "http://list.sites.test"},
		{"s3 key create app", "AWS_ENDPOINT_URL_S3=http://api.test:9098"},
		{"config --config /etc/underlay/underlay.yaml", "- 100.64.0.0/10\n    - cloudflare\n"},
	} {
		if out, err := i.run("sh", "-c", "underlay "+step[0]); !strings.Contains(out, step[1]) {
			t.Errorf("underlay %s: got %v, %s, want %q", step[0], err, out, step[1])
		}
	}
	// The leader purges. All machines are replaced, so that it is a new one.
	for _, slot := range []string{"a", "c"} {
		c.awaitSignal("Slot"+strings.ToUpper(slot), c.replace(slot))
	}
	purged()
	_, err := i.run("underlay", "deny", "add", itest.InlineCID("denied"))
	i.check(err)
	itest.Eventually(t, waitTimeout, func() error {
		if got := purged(); got != "Bearer "+purgeToken {
			return fmt.Errorf("got a purge with %q, want the token", got)
		}
		return nil
	})
	logs, _ := i.run("sh", "-c", "journalctl --no-pager; cat /var/log/cloud-init*.log") // checked next
	if !strings.Contains(logs, "aws-boot: ready") || strings.Contains(logs+i.userData, purgeToken) {
		t.Error("want the machine's logs and user data, without the secret")
	}
	c.isOneCluster()
}

// servePurges receives purges. last returns the credential of the latest one since its last call.
func (c *cluster) servePurges() (last func() string) {
	var credential atomic.Value
	credential.Store("")
	serve(c.t, regionAddr+":81", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		credential.Store(r.Header.Get("Authorization"))
	}))
	return func() string { return credential.Swap("").(string) }
}
