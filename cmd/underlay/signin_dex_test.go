package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/oidctest"
)

// Dex's recipe works with the real program. No package has it, so CI skips this test too.
func TestSignInAtDex(t *testing.T) {
	if _, err := exec.LookPath("dex"); err != nil {
		t.Skip("needs dex 2.45 or later on PATH (https://dexidp.io)")
	}
	const password = "the password of all"
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.DefaultCost)
	testkit.Must(t, err)
	type object = map[string]any
	var users []object
	people := staff("operators", "editors")
	for i, v := range people {
		users = append(users, object{"userID": fmt.Sprint(i), "username": fmt.Sprint("user", i),
			"email": fmt.Sprint(i, "@example.org"), "hash": string(hash), "groups": v.Groups})
	}
	conf, addr := recipes(t)["Dex"], testkit.FreeAddr(t)
	issuer := "http://" + addr + "/dex"
	base := serveSignIn(t, conf, issuer)
	startDex(t, issuer, object{"issuer": issuer, "storage": object{"type": "memory"},
		"web": object{"http": addr}, "oauth2": object{"skipApprovalScreen": true},
		"enablePasswordDB": true, "staticPasswords": users,
		"staticClients": []object{{"id": conf.ClientID, "name": "Underlay", "secret": oidctest.Secret,
			"redirectURIs": []string{base + accounts.ReturnPath}}}})
	for i, v := range people {
		v.check(t, signIn(t, base, url.Values{"login": {fmt.Sprint(i, "@example.org")},
			"password": {password}}))
	}
}

// startDex runs Dex with some settings until the test ends.
func startDex(t *testing.T, issuer string, settings map[string]any) {
	t.Helper()
	text, err := json.Marshal(settings) // JSON is YAML
	testkit.Must(t, err)
	dir := testkit.TempTree(t, map[string][]byte{"dex.yaml": text})
	dex := exec.CommandContext(t.Context(), "dex", "serve", filepath.Join(dir, "dex.yaml"))
	dex.Stderr = t.Output()
	testkit.Must(t, dex.Start())
	t.Cleanup(func() { _ = dex.Wait() }) // the context has killed it
	testkit.Eventually(t, time.Minute, "Dex serves its keys", func() bool {
		resp, err := http.Get(issuer + "/keys")
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	})
}
