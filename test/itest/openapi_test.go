package itest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
)

// example is a request with its expected status. operation is its ID in openapi.yaml.
type example struct {
	operation string
	method    string
	url       string
	body      string
	status    int
}

// oneFile is a form with one file. Its boundary is x.
const oneFile = "--x\r\nContent-Disposition: form-data; name=file; filename=f\r\n\r\nf\r\n--x--\r\n"

// The responses of a real cluster match docs/reference/openapi.yaml, for every operation in it.
func TestOpenAPI(t *testing.T) {
	t.Parallel()
	doc, err := openapi3.NewLoader().LoadFromFile("../../docs/reference/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := doc.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := Start(t)
	p := c.Peers[0]
	pins := fmt.Sprintf(`{"cid":%q,"name":"one","metadata":{"k":"v"}}`+"\n"+`{"op":"unpin","cid":%q}`+
		"\nno JSON\n",
		InlineCID("described"), InlineCID("not pinned"))
	backup, err := p.Do(http.MethodGet, "/backup")
	if err != nil {
		t.Fatal(err)
	}
	secret := fmt.Sprintf(`{"secret":%q}`, strings.Repeat("0d", 32))
	check := func(e example) {
		t.Helper()
		path, operation := operationOf(doc, e.operation)
		fixed, _, _ := strings.Cut(path, "{")
		if operation == nil || !strings.HasPrefix(e.url, fixed) ||
			doc.Paths.Find(path).GetOperation(e.method) != operation {
			t.Errorf("%s %s is not an example of the operation %s", e.method, e.url, e.operation)
			return
		}
		if err := p.matches(e, operation); err != nil {
			t.Errorf("%s %s: %v", e.method, e.url, err)
		}
		operation.Extensions = map[string]any{"tested": true}
	}
	for _, e := range []example{
		{"bulk", http.MethodPost, "/pins", pins, 200},
		{"bulk", http.MethodPost, "/pins", "", 204},
		{"status", http.MethodGet, "/pins", "", 200},
		{"status", http.MethodGet, "/pins?name-prefix=o&meta-k=v&limit=1&consistency=stale", "", 200},
		{"status", http.MethodGet, "/pins?name-prefix=two", "", 204},
		{"status", http.MethodGet, "/pins?limit=0", "", 400},
		{"allocations", http.MethodGet, "/allocations", "", 200},
		{"allocations", http.MethodGet, "/allocations?name-prefix=two&limit=5", "", 204},
		{"allocations", http.MethodGet, "/allocations?after=nonsense", "", 400},
		{"claims", http.MethodGet, "/pins/" + InlineCID("described") + "/claims", "", 200},
		{"claims", http.MethodGet, "/pins/" + InlineCID("not pinned") + "/claims", "", 404},
		{"amend", http.MethodPost, "/pins/" + InlineCID("described") + "/claims/own", "", 200},
		{"amend", http.MethodPost, "/pins/" + InlineCID("described") + "/claims/own?reset=x", "", 400},
		{"unpinOwn", http.MethodDelete, "/pins/" + InlineCID("described") + "/claims/own", "", 200},
		{"unpinOwn", http.MethodDelete, "/pins/" + InlineCID("described") + "/claims/own", "", 404},
		{"bulk", http.MethodPost, "/pins", pins, 200},
		{"rebalance", http.MethodPost, "/pins/rebalance?dry-run=true", "", 204},
		{"rebalance", http.MethodPost, "/pins/rebalance?dry-run=perhaps", "", 400},
		{"replication", http.MethodGet, "/replication", "", 200},
		{"changeReplication", http.MethodPost, "/replication", `{"balance":false}`, 200},
		{"changeReplication", http.MethodPost, "/replication", `{"copies":{"min":9,"max":9}}`, 400},
		{"finishUpgrade", http.MethodPost, "/upgrade/finish", "", 200},
		{"drain", http.MethodPost, "/peers/" + c.Peers[2].ID + "/drain", "", 204},
		{"drain", http.MethodPost, "/peers/nobody/drain", "", 400},
		{"chooseLeader", http.MethodPost, "/leader/" + c.Peers[2].ID, "", 204},
		{"chooseLeader", http.MethodPost, "/leader/nobody", "", 400},
		{"releaseLeader", http.MethodDelete, "/leader", "", 204},
		{"cancelDrain", http.MethodDelete, "/peers/" + c.Peers[2].ID + "/drain", "", 204},
		{"events", http.MethodGet, "/events", "", 200},
		{"events", http.MethodGet, "/events?since=x", "", 400},
		{"deny", http.MethodPost, "/deny", `{"rule":"/ipns/example.org","status":451,"reason":"a test"}`,
			201},
		{"deny", http.MethodPost, "/deny", `{"rule":"nothing"}`, 400},
		{"denied", http.MethodGet, "/deny", "", 200},
		{"allow", http.MethodDelete, "/deny?rule=/ipns/example.org", "", 204},
		{"allow", http.MethodDelete, "/deny?rule=/ipns/example.org", "", 404},
		{"allow", http.MethodDelete, "/deny", "", 400},
		{"denyRule", http.MethodGet, "/deny/rule?rule=ipns://example.org", "", 200},
		{"changeName", http.MethodPost, "/names/prices", `{"cid":"` + InlineCID("prices") + `"}`, 200},
		{"changeName", http.MethodPost, "/names/prices", `{"hosts":["www.example.org"],"keep":3}`, 200},
		{"changeName", http.MethodPost, "/names/prices", `{"label":"Price list"}`, 400},
		{"changeName", http.MethodPost, "/names/none", `{"gone":true}`, 404},
		{"changeName", http.MethodPost, "/names/prices",
			`{"cid":"` + InlineCID("other") + `","over":"` + InlineCID("older") + `"}`, 409},
		{"names", http.MethodGet, "/names", "", 200},
		{"audit", http.MethodGet, "/audit", "", 200},
		{"name", http.MethodGet, "/names/www.example.org", "", 200},
		{"nameBlocks", http.MethodGet, "/names/prices/blocks", "", 200},
		{"checkName", http.MethodPost, "/names/prices/check", `{"cid":"bafyaabakaieac"}`, 200},
		{"checkName", http.MethodPost, "/names/prices/check", `{"keep":3}`, 400},
		{"publishList", http.MethodPost, "/lists/archive", `{"label":"prices"}`, 200},
		{"publishList", http.MethodPost, "/lists/prices", `{}`, 409},
		{"listPublishedLists", http.MethodGet, "/lists", "", 200},
		{"nameHistory", http.MethodGet, "/names/prices/history", "", 200},
		{"namesHistory", http.MethodGet, "/history/names", "", 200},
		{"namesHistory", http.MethodGet, "/history/names?limit=0", "", 400},
		{"nameDomains", http.MethodGet, "/names/prices/domains", "", 200},
		{"certificates", http.MethodGet, "/certificates", "", 200},
		{"renewCertificate", http.MethodPost, "/certificates/www.example.org/renew", "", 409},
		{"renewCertificate", http.MethodPost, "/certificates/no_host/renew", "", 400},
		{"exportKey", http.MethodPost, "/names/prices/export", "", 403},
		{"removeName", http.MethodDelete, "/names/prices", "", 204},
		{"removeName", http.MethodDelete, "/names/prices", "", 404},
		{"announcements", http.MethodGet, "/pins/" + InlineCID("described") + "/announcements", "", 200},
		{"announcements", http.MethodGet, "/pins/" + InlineCID("none") + "/announcements", "", 404},
		{"check", http.MethodGet, "/check?name=" + InlineCID("described"), "", 200},
		{"check", http.MethodGet, "/check", "", 400},
		{"startMove", http.MethodPost, "/moves", `{"list":"a slip"}`, 200},
		{"startMove", http.MethodPost, "/moves", `{"to":"relative"}`, 400},
		{"moves", http.MethodGet, "/moves", "", 200},
		{"move", http.MethodGet, "/moves/none", "", 404},
		{"stopMove", http.MethodDelete, "/moves/none", "", 404},
		{"moveProblems", http.MethodGet, "/moves/none/problems", "", 404},
		{"startMirror", http.MethodPost, "/mirrors",
			`{"name":"art","max":"1MB","source":"` + InlineCID("art") + `"}`, 200},
		{"startMirror", http.MethodPost, "/mirrors", `{}`, 400},
		{"changeMirror", http.MethodPost, "/mirrors/art", `{"part":"2/5"}`, 200},
		{"mirrors", http.MethodGet, "/mirrors", "", 200},
		{"mirror", http.MethodGet, "/mirrors/art", "", 200},
		{"removeMirror", http.MethodDelete, "/mirrors/art", "", 200},
		{"mirror", http.MethodGet, "/mirrors/art", "", 404},
		{"backup", http.MethodGet, "/backup", "", 200},
		{"restore", http.MethodPost, "/restore", string(backup), 409},
		{"restore", http.MethodPost, "/restore?force=true", string(backup), 200},
		{"restore", http.MethodPost, "/restore", "no backup", 400},
		{"planRestore", http.MethodPost, "/restore/plan?force=true", string(backup), 200},
		{"restorePart", http.MethodPost, "/restore/part?bucket=none", string(backup), 404},
		{"restorePart", http.MethodPost, "/restore/part", string(backup), 400},
		{"restoreMissing", http.MethodPost, "/restore/missing", string(backup), 200},
		{"restoreMissing", http.MethodPost, "/restore/missing?force=true", string(backup), 400},
		{"add", http.MethodPost, "/add?cid-profile=unixfs-v1-2025&format=unixfs-profile", oneFile, 200},
		{"add", http.MethodPost, "/add?cid-profile=none", oneFile, 400},
		{"upload", http.MethodPost, "/psa/uploads?meta-owner=ann", oneFile, 200},
		{"upload", http.MethodPost, "/psa/uploads", "no form", 400},
		{"createUploadLink", http.MethodPost, "/psa/uploads/links", `{"types":["image/*"]}`, 200},
		{"createUploadLink", http.MethodPost, "/psa/uploads/links", `{"expires":"2d"}`, 400},
		{"verify", http.MethodPost, "/ipfs/verify", "", 200},
		{"verify", http.MethodPost, "/ipfs/verify?repair=perhaps", "", 400},
		{"erase", http.MethodPost, "/ipfs/erase", "", 200},
		{"erase", http.MethodPost, "/ipfs/erase?local=perhaps", "", 400},
		{"consensus", http.MethodGet, "/health/consensus", "", 200},
		{"alive", http.MethodGet, "/healthz", "", 200},
		{"ready", http.MethodGet, "/readyz", "", 200},
		{"traffic", http.MethodGet, "/traffic", "", 200},
		{"coldStores", http.MethodGet, "/cold", "", 200},
		{"removeColdStore", http.MethodDelete, "/cold/0123?force=perhaps", "", 400},
		{"overview", http.MethodGet, "/overview", "", 200},
		{"rotateSecret", http.MethodPost, "/secret", secret, 200},
		{"rotateSecret", http.MethodPost, "/secret", secret, 409},
		{"rotateSecret", http.MethodPost, "/secret", `{"secret":"short"}`, 400},
	} {
		check(e)
	}
	for _, e := range backupExamples(t, c) {
		check(e)
	}
	for _, e := range append(s3Examples(c), accessExamples(t, c)...) {
		check(e)
	}
	expectAllTested(t, doc)
}

// expectAllTested checks that every operation had an example.
func expectAllTested(t *testing.T, doc *openapi3.T) {
	t.Helper()
	for path, item := range doc.Paths.Map() {
		for method, operation := range item.Operations() {
			if operation.Extensions["tested"] == nil {
				t.Errorf("this test has no example of %s %s", method, path)
			}
		}
	}
}

// backupExamples gives a peer a destination, and returns examples for the routes about backups.
func backupExamples(t *testing.T, c *Cluster) []example {
	p := c.Peers[0]
	c.Reconfigure(p, "", "backup", map[string]any{"to": t.TempDir(), "every": "0s"})
	Eventually(t, time.Minute, func() error {
		_, err := p.post("/backups/snapshots", "{}")
		return err
	})
	c.must(p.Do(http.MethodPost, "/pins/"+missingCIDOf("a problem of the backup")))
	const jobs = "/backups/jobs"
	return []example{
		{"backups", http.MethodGet, "/backups", "", 200},
		{"backupProblems", http.MethodGet, "/backups/problems", "", 409},
		{"runBackupJob", http.MethodPost, jobs, `{"kind":"restore"}`, 404},
		{"runBackupJob", http.MethodPost, jobs, `{"kind":"backup"}`, 200},
		{"backupProblems", http.MethodGet, "/backups/problems", "", 200},
		{"runBackupJob", http.MethodPost, jobs, `{"kind":"check"}`, 200},
		{"runBackupJob", http.MethodPost, jobs, `{"kind":"prune","dry_run":true}`, 200},
		{"runBackupJob", http.MethodPost, jobs, `{"kind":"restore","force":true,"wait":true}`, 200},
		{"runBackupJob", http.MethodPost, jobs, `{"kind":"backup","force":true}`, 400},
		{"runBackupJob", http.MethodPost, jobs, `{"kind":"restore","only":{"missing":true}}`, 400},
		{"runMissingJob", http.MethodPost, "/backups/missing", `{"dry_run":true}`, 200},
		{"runMissingJob", http.MethodPost, "/backups/missing", `{"force":true}`, 400},
		{"runMissingJob", http.MethodPost, "/backups/missing", `{"kind":"prune"}`, 400},
		{"stopBackupJob", http.MethodDelete, jobs, "", 409},
		{"stopBackup", http.MethodPost, "/backups/stop", "", 409},
		{"stopBackup", http.MethodPost, "/backups/stop?force=banana", "", 400},
		{"takeOver", http.MethodPost, "/backups/take-over", "", 204},
		{"snapshots", http.MethodPost, "/backups/snapshots", "{}", 200},
		{"snapshots", http.MethodPost, "/backups/snapshots", `{"from":"relative"}`, 400},
		{"backups", http.MethodGet, "/backups", "", 200},
	}
}

// s3Examples creates a bucket, and returns examples for the routes about buckets and their keys.
func s3Examples(c *Cluster) []example {
	c.must(c.Peers[0].Do(http.MethodPost, c.Peers[0].API+"/ui/buckets?name=photos&kind=on-ipfs"))
	return []example{
		{"makeS3Key", http.MethodPost, "/access/s3keys", `{"id": "old", "secret": "long enough"}`, 201},
		{"makeS3Key", http.MethodPost, "/access/s3keys", `{"id": "old"}`, 400},
		{"s3Keys", http.MethodGet, "/access/s3keys", "", 200},
		{"s3Key", http.MethodGet, "/access/s3keys/old", "", 200},
		{"changeS3Key", http.MethodPut, "/access/s3keys/old", `{"scopes": ["read"]}`, 200},
		{"changeS3Key", http.MethodPut, "/access/s3keys/old", `{"no_delete": true}`, 200},
		{"revokeS3Key", http.MethodDelete, "/access/s3keys/old", "", 204},
		{"makeGatewayKey", http.MethodPost, "/access/gatewaykeys", `{"name": "shop"}`, 201},
		{"makeGatewayKey", http.MethodPost, "/access/gatewaykeys", `{"name": "shop"}`, 409},
		{"gatewayKeys", http.MethodGet, "/access/gatewaykeys", "", 200},
		{"revokeGatewayKey", http.MethodDelete, "/access/gatewaykeys/shop", "", 204},
		{"revokeGatewayKey", http.MethodDelete, "/access/gatewaykeys/shop", "", 404},
		{"buckets", http.MethodGet, "/buckets", "", 200},
		{"bucket", http.MethodGet, "/buckets/photos", "", 200},
		{"bucket", http.MethodGet, "/buckets/none", "", 404},
		{"setBucketKind", http.MethodPost, "/buckets/photos/kind", `{"kind": "on-ipfs"}`, 200},
		{"snapshotBucket", http.MethodPost, "/buckets/photos/snapshot", "", 200},
		{"setBucketCopies", http.MethodPost, "/buckets/photos/copies", `{"min":-1,"max":-1}`, 200},
		{"setBucketCopies", http.MethodPost, "/buckets/photos/copies", `{"min":9,"max":9}`, 400},
		{"resetBucketCopies", http.MethodDelete, "/buckets/photos/copies", "", 200},
		{"giveBucket", http.MethodPost, "/buckets/photos/give", `{"account": "old"}`, 200},
		{"giveBucket", http.MethodPost, "/buckets/photos/give", `{"account": "nobody"}`, 400},
	}
}

// accessExamples creates an admin token, which the test uses from then on. It returns examples for
// the routes about credentials.
func accessExamples(t *testing.T, c *Cluster) []example {
	t.Helper()
	admin := mustToken(t, c.Peers[0], `"admin"`)
	c.As(admin)
	id, _ := c.Peers[0].makeLimited(t, `"max_pins": 3, "expire_in": "1h"`)
	const user,
		password = `{"name": "ann", "password": "correct horse", "scopes": ["pin"], "max_bytes": 5}`,
		`{"password": "short"}`
	return []example{
		{"self", http.MethodGet, "/access/self", "", 200},
		{"changeName", http.MethodPost, "/names/mine", `{"cid":"` + InlineCID("mine") + `"}`, 200},
		{"exportKey", http.MethodPost, "/names/mine/export", "", 200},
		{"directory", http.MethodGet, "/access/directory", "", 200},
		{"makeToken", http.MethodPost, "/access/tokens",
			`{"name": "ci", "scopes": ["read"], "max_pins": 1, "max_bytes": 1}`, 201},
		{"makeToken", http.MethodPost, "/access/tokens",
			`{"name": "ci", "scopes": ["read"], "max_pins": 0}`, 400},
		{"tokens", http.MethodGet, "/access/tokens", "", 200},
		{"token", http.MethodGet, "/access/tokens/" + id, "", 200},
		{"token", http.MethodGet, "/access/tokens/none", "", 404},
		{"changeToken", http.MethodPut, "/access/tokens/" + id,
			`{"max_pins": null, "max_bytes": 7, "expires": null}`, 200},
		{"changeToken", http.MethodPut, "/access/tokens/none", `{}`, 404},
		{"changeToken", http.MethodPut, "/access/tokens/" + id, `{"max_pins": "many"}`, 400},
		{"revokeToken", http.MethodDelete, "/access/tokens/" + id, "", 204},
		{"revokeToken", http.MethodDelete, "/access/tokens/" + id, "", 404},
		{"makeUser", http.MethodPost, "/access/users", user, 201},
		{"makeUser", http.MethodPost, "/access/users", `{"name": "bob"}`, 400},
		{"users", http.MethodGet, "/access/users", "", 200},
		{"user", http.MethodGet, "/access/users/ann", "", 200},
		{"changeUser", http.MethodPut, "/access/users/ann", `{"scopes": ["read"], "max_bytes": null}`,
			200},
		{"changeUser", http.MethodPut, "/access/users/ann", password, 400},
		{"accounts", http.MethodGet, "/access/accounts", "", 200},
		{"accountUsage", http.MethodGet, "/access/usage", "", 200},
		{"changeAccount", http.MethodPut, "/access/accounts/ann", `{"name": "anna", "max_pins": 9}`, 200},
		{"give", http.MethodPost, "/access/accounts/anna/give", `{"to": "cluster"}`, 200},
		{"give", http.MethodPost, "/access/accounts/anna/give", `{"to": "nobody"}`, 404},
		{"setTenants", http.MethodPut, "/access/tenants", `{"on": false}`, 200},
		{"tenants", http.MethodGet, "/access/tenants", "", 200},
		{"audit", http.MethodGet, "/audit?since=yesterday", "", 400},
		{"revokeUser", http.MethodDelete, "/access/users/ann", "", 204},
		{"revokeUser", http.MethodDelete, "/access/users/ann", "", 404},
	}
}
