package s3test

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// statement returns a statement for everybody, with further elements.
func statement(effect, action, resource string, more ...string) string {
	return `{"Effect":"` + effect + `","Principal":"*","Action":"s3:` + action +
		`","Resource":"arn:aws:s3:::` + resource + `"` + strings.Join(more, "") + `}`
}

func policyOf(statements ...string) string {
	return `{"Statement":[` + strings.Join(statements, ",") + `]}`
}

const (
	// expiresAll would delete every object if its misspelt filter were ignored.
	expiresAll = "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter>logs/</Filter>" +
		"<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>"
	misspeltCORS = "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin>" +
		"<AllowedMethod>GET</AllowedMethod><Prefix>public/</Prefix></CORSRule></CORSConfiguration>"
)

// newDocuments has a row for each way to a refusal. Package s3 tests each kind of fault.
func newDocuments(t *testing.T, c *cluster, u user) {
	c.do(t, u, "PUT /documents", "", "X-Amz-Bucket-Object-Lock-Enabled: true")
	c.do(t, u, "PUT /documents/key", "content")
	allow := statement("Allow", "GetObject", "documents/*")
	with := func(from, to string) string { return policyOf(strings.Replace(allow, from, to, 1)) }
	for _, r := range []struct{ kind, document, want string }{
		{"policy", with(`"Principal"`, `"NotPrincipal"`), "NotPrincipal"},
		{"policy", with(`"Resource"`, `"NotResource"`), "NotResource"},
		{"policy", with("}", `,"Condition":{"StringNotEquals":{"aws:userid":"x"}}}`), "aws:userid"},
		{"policy", `{"Statement":` + strings.Replace(allow, "/*", "/${aws:userid}", 1) + `}`, "variable"},
		{"policy", policyOf(allow) + "{}", "MalformedPolicy"},
		{"lifecycle", expiresAll, "Filter"},
		{"cors", misspeltCORS, "Prefix"},
		{"object-lock", "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>" +
			"<Rules/></ObjectLockConfiguration>", "Rules"},
		{"versioning", strings.Replace(versioned, "<Status>", "<MfaDelete>Enabled</MfaDelete><Status>",
			1), "MfaDelete"},
	} {
		before := c.request(t, u, "GET /documents?"+r.kind, "")[:3]
		got := c.request(t, u, "PUT /documents?"+r.kind, r.document)
		if strings.HasPrefix(got, "2") || !strings.Contains(got, r.want) {
			t.Errorf("%s: got %q, want a refusal that names %s", r.document, got, r.want)
		}
		status(t, "after "+r.document, c.request(t, u, "GET /documents?"+r.kind, ""), before)
	}
	single := `{"Statement":` + allow + `}`
	status(t, "a stranger's policy", c.request(t, c.newUser(t, "--for=stranger"),
		"PUT /documents?policy", single), "403")
	c.do(t, u, "PUT /documents?policy", single)
	c.do(t, user{}, "GET /documents/key", "")
}

// formsAndVersions covers the requests that the library authorizes as other requests.
func formsAndVersions(t *testing.T, c *cluster, u user) {
	c.do(t, u, "PUT /open", "")
	c.do(t, u, "PUT /open/key", "content")
	c.do(t, u, "PUT /open?policy", policyOf(statement("Allow", "*", "open"),
		statement("Allow", "*", "open/*"), statement("Deny", "PutObject", "open/staff/*"),
		statement("Deny", "*Version*", "open/*"), statement("Deny", "PutObjectTagging", "open/*")))
	for key, want := range map[string]string{"staff/a": "403", "guests/a": "204"} {
		signed := must(s3.NewPresignClient(u.Client).PresignPostObject(t.Context(),
			&s3.PutObjectInput{Bucket: new("open"), Key: &key}))(t).Values
		for _, fields := range []map[string]string{signed, {"key": key}} {
			body, header := form(t, fields, "a")
			status(t, "a form for "+key, c.request(t, user{}, "POST /open", body, header), want)
		}
	}
	for _, who := range []user{u, {}} {
		for _, line := range []string{"GET /open/key?", "HEAD /open/key?", "GET /open/key?tagging&",
			"GET /open/key?attributes&", "DELETE /open/key?tagging&", "DELETE /open/key?"} {
			status(t, line, c.request(t, who, line+"versionId=null", "", "X-Amz-Object-Attributes: ETag"),
				"403")
		}
		status(t, "tags", c.request(t, who, "PUT /open/tagged", "x", "X-Amz-Tagging: a=b"), "403")
	}
	c.do(t, u, "PUT /open/key", "content")
	c.do(t, u, "PUT /open?policy", policyOf(statement("Allow", "GetObject", "open/*")))
	status(t, "a version without a grant", c.request(t, user{}, "GET /open/key?versionId=null", ""), "403")
	c.do(t, u, "PUT /open?acl", "", "X-Amz-Acl: public-read")
	c.do(t, user{}, "GET /open/key?versionId=null", "")

	c.do(t, u, "PUT /open?policy", policyOf(statement("Deny", "GetObject", "open/*"),
		statement("Deny", "DeleteObject", "open/*"), statement("Deny", "GetObjectTagging", "open/*")))
	for _, line := range []string{"GET /open/key?", "HEAD /open/key?", "GET /open/key?tagging&",
		"DELETE /open/key?"} {
		status(t, line+" with an empty version", c.request(t, u, line+"versionId=", ""), "403")
	}
}

// conditionKeys checks that a condition sees the values that the operation uses, and no others.
func conditionKeys(t *testing.T, c *cluster, u user) {
	c.do(t, u, "PUT /keys", "")
	c.do(t, u, "PUT /keys/key", "content")
	when := func(key, value string) string {
		return `,"Condition":{"StringEquals":{"s3:` + key + `":"` + value + `"}}`
	}
	c.do(t, u, "PUT /keys?policy", policyOf(statement("Allow", "*", "keys*", when("prefix", "a")),
		statement("Allow", "*", "keys/*", when("x-amz-acl", "bucket-owner-full-control")),
		statement("Deny", "PutObject", "keys/*", when("x-amz-acl", "public-read")),
		statement("Deny", "*", "keys/*", when("VersionId", "null"))))
	c.do(t, user{}, "GET /keys?prefix=a", "")
	for _, line := range []string{"GET /keys/key?prefix=a", "GET /keys?acl&prefix=a"} {
		status(t, line, c.request(t, user{}, line, ""), "400")
	}
	status(t, "a read with an ACL",
		c.request(t, user{}, "GET /keys/key", "", "X-Amz-Acl: bucket-owner-full-control"), "400")
	status(t, "an ACL in the URL", c.request(t, u, "PUT /keys/new?x-amz-acl=public-read", "x"), "403")
	status(t, "a copy of a version",
		c.request(t, u, "PUT /keys/copy", "", "X-Amz-Copy-Source: keys/key?versionId=null"), "403")
	contains(t, c.do(t, u, "POST /keys?delete",
		"<Delete><Object><Key>key</Key><VersionId>null</VersionId></Object></Delete>"), "AccessDenied")
	c.do(t, u, "GET /keys/key", "")
}

// plant stores documents that only an earlier release accepted, by restoring an edited backup.
func (c *cluster) plant(t *testing.T, edits map[string]string) {
	file := filepath.Join(t.TempDir(), "backup")
	c.underlay(t, "backup", "--state-only", file)
	saved := must(os.ReadFile(file))(t)
	read := func(v backup.Visitor) (backup.Summary, error) {
		return backup.Read(bytes.NewReader(saved), v)
	}
	summary := must(read(backup.Visitor{}))(t)
	var edited bytes.Buffer
	testkit.Must(t, backup.Write(&edited, backup.Source{Taken: summary.Taken, Seal: summary.Seal,
		Values: func(write func(backup.Value) error) error {
			_, err := read(backup.Visitor{Value: func(v backup.Value) error {
				if edit, ok := edits[strings.TrimPrefix(v.Key, "bucket/named/")]; ok {
					v.Data = append(bytes.TrimSuffix(v.Data, []byte("}")), ","+edit+"}"...)
				}
				return write(v)
			}})
			return err
		},
		Pins: func(write func(backup.Pin) error) error {
			_, err := read(backup.Visitor{Pin: write})
			return err
		}}))
	testkit.WriteFile(t, file, edited.Bytes())
	c.underlay(t, "restore", "--force", file)
}

// awaitAlert waits until the status names exactly these buckets of storedDocuments.
func (c *cluster) awaitAlert(t *testing.T, want string) {
	t.Helper()
	itest.Eventually(t, 30*time.Second, func() error {
		var all string
		for _, a := range must(c.api.Overview(t.Context()))(t).Alerts {
			if a.Kind == "buckets" {
				all += a.Text
			}
		}
		if !strings.Contains(all, want) || want == "" && all != "" {
			return errors.New("got the alerts: " + all)
		}
		return nil
	})
}

func storedDocuments(t *testing.T, c *cluster, u user) {
	documents := map[string]string{"cors": misspeltCORS, "lifecycle": expiresAll,
		"policy": policyOf(statement("Allow", "*", "old-policy/*"), `{"Effect":"Deny","NotPrincipal":`+
			`"ann","Action":"s3:DeleteObject","Resource":"arn:aws:s3:::old-policy/*"}`)}
	edits := make(map[string]string)
	for kind, document := range documents {
		c.do(t, u, "PUT /old-"+kind, "", "X-Amz-Acl: public-read")
		c.do(t, u, "PUT /old-"+kind+"/key", "content")
		encoded := must(json.Marshal(map[string]string{kind: document}))(t)
		edits["old-"+kind] = `"documents":` + string(encoded)
	}
	edits["old-lifecycle"] += `,"rules":[{"date":"2020-01-01T00:00:00Z"}]`
	c.plant(t, edits)

	status(t, "an anonymous read", c.request(t, user{}, "GET /old-policy/key", ""), "403")
	c.do(t, u, "GET /old-policy/key", "")
	for _, who := range []user{u, {}} {
		status(t, "a deletion", c.request(t, who, "DELETE /old-policy/key", ""), "403")
	}
	status(t, "a preflight", c.request(t, user{}, "OPTIONS /old-cors/key", "",
		"Origin: http://site.test", "Access-Control-Request-Method: GET"), "403")
	head := must(u.HeadObject(t.Context(),
		&s3.HeadObjectInput{Bucket: new("old-lifecycle"), Key: new("key")}))(t)
	if head.Expiration != nil {
		t.Errorf("got the expiry %s, want none", *head.Expiration)
	}

	c.awaitAlert(t, "old-cors, old-lifecycle, old-policy")
	get := func(path string) string { return exchange(t, newRequest(t, c.Peers[0].API, path, "")) }
	contains(t, get("GET /metrics"), "\nunderlay_s3_faulty_buckets 3\n")
	contains(t, get("GET /ui/buckets/old-policy"), "NotPrincipal")
	contains(t, c.underlay(t, "s3", "ls"), "old-policy: ", "NotPrincipal")
	for kind, document := range documents {
		contains(t, c.do(t, u, "GET /old-"+kind+"?"+kind, ""), document)
	}
	c.do(t, u, "PUT /old-policy?policy", policyOf(statement("Allow", "GetObject", "old-policy/*")))
	c.do(t, user{}, "GET /old-policy/key", "")
	c.do(t, u, "DELETE /old-cors?cors", "")
	c.do(t, u, "DELETE /old-lifecycle?lifecycle", "")
	c.awaitAlert(t, "")
}
