package boottest

import (
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/itest"
)

// TestFirstTokenLocksOut checks the warning of deploy/aws/up for a stack without an admin token.
// The first token stops plain clients and the backup timer. An update restores the admin token.
func TestFirstTokenLocksOut(t *testing.T) {
	c := formCluster(t)
	cid, err := c.add(rpcURL, []byte("without a token"))
	i := c.has["a"]
	i.check(err)
	c.backup(i)

	_, err = i.run("underlay", "token", "create", "--scope=admin", "first")
	i.check(err)
	itest.Eventually(t, waitTimeout, func() error {
		_, err := c.get(restURL + "/pins")
		if e, ok := errors.AsType[*statusError](err); !ok || e.status != http.StatusUnauthorized {
			return errors.Join(errors.New("a plain client is not refused"), err)
		}
		return nil
	})
	if _, err := i.run("systemctl", "start", "underlay-backup.service"); err == nil {
		t.Error("the timer's backup works without a token")
	}

	adminToken := strings.Repeat("a1", 32)
	c.store.Put("/aws/reference/secretsmanager/underlay/"+c.name+"/admin-token", adminToken)
	c.token = ""
	c.release(os.Getenv(packageVar))
	i = c.replace("a")
	c.awaitSignal("SlotA", i)
	c.backup(i)
	pins, err := i.run("underlay", "--token", adminToken, "pin", "ls")
	if !strings.Contains(pins, cid) {
		t.Errorf("pin ls with the admin token: got %s, %v, want %s", pins, err, cid)
	}
}
