package deploy

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/test/testkit"
)

// allows reports whether the role's own policy has a statement without a condition for a request.
func (e evaluation) allows(action, arn string) bool {
	covers := func(pattern any) bool {
		quoted := regexp.QuoteMeta(fmt.Sprint(pattern))
		return regexp.MustCompile("^" + strings.ReplaceAll(quoted, `\*`, ".*") + "$").MatchString(arn)
	}
	return slices.ContainsFunc(statements(at(e.resources()["PeerRole"], "Policies")), func(s any) bool {
		return at(s, "Condition") == nil && slices.Contains(anyList(at(s, "Action")), any(action)) &&
			slices.ContainsFunc(anyList(at(s, "Resource")), covers)
	})
}

// operationOf names a request to S3, and the action that AWS requires for it.
func operationOf(r *http.Request) (operation, action string) {
	q := r.URL.Query()
	q.Del("x-id")
	if q.Has("list-type") {
		return "ListObjectsV2", "s3:ListBucket"
	}
	request := strings.Join(append([]string{r.Method}, slices.Sorted(maps.Keys(q))...), " ")
	found := map[string][2]string{
		"GET":                     {"GetObject", "s3:GetObject"},
		"HEAD":                    {"HeadObject", "s3:GetObject"},
		"PUT":                     {"PutObject", "s3:PutObject"},
		"DELETE":                  {"DeleteObject", "s3:DeleteObject"},
		"POST uploads":            {"CreateMultipartUpload", "s3:PutObject"},
		"PUT partNumber uploadId": {"UploadPart", "s3:PutObject"},
		"POST uploadId":           {"CompleteMultipartUpload", "s3:PutObject"},
		"DELETE uploadId":         {"AbortMultipartUpload", "s3:AbortMultipartUpload"},
	}[request]
	return found[0], found[1] // any other request has no action, and is denied
}

// guardedS3 is MinIO behind the policy of the stack's role.
type guardedS3 struct {
	minio http.Handler

	mu     sync.Mutex
	role   evaluation
	called map[string]string // the actions of the allowed operations
}

// startGuardedS3 gives this process and its peers the role's access to the bucket "moves".
func startGuardedS3(t *testing.T) *guardedS3 {
	m := testkit.StartMinIO(t)
	m.CreateLockedBucket(t, "moves")
	behind, _ := url.Parse(m.Endpoint)
	g := &guardedS3{minio: httputil.NewSingleHostReverseProxy(behind)}
	server := httptest.NewServer(g)
	t.Cleanup(server.Close)
	for name, value := range map[string]string{"AWS_ENDPOINT_URL_S3": server.URL,
		"AWS_EC2_METADATA_SERVICE_ENDPOINT": server.URL, "AWS_REGION": region,
		"AWS_ACCESS_KEY_ID": m.Key, "AWS_SECRET_ACCESS_KEY": m.Secret,
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull} {
		t.Setenv(name, value)
	}
	return g
}

func (g *guardedS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	operation, action := operationOf(r)
	arn := "arn:<AWS::Partition>:s3:::" + strings.Trim(r.URL.Path, "/")
	g.mu.Lock()
	allowed := g.role.allows(action, arn)
	if allowed {
		g.called[operation] = action
	}
	g.mu.Unlock()
	if !allowed {
		_, _ = io.Copy(io.Discard, r.Body) // the response matters
		http.Error(w, "<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>",
			http.StatusForbidden)
		return
	}
	g.minio.ServeHTTP(w, r)
}

// use switches to the role of a stack whose parameters of these names are the place.
func (g *guardedS3) use(t *testing.T, place string, names ...string) {
	params := make(map[string]string)
	for _, name := range names {
		params[name] = place
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.role = evaluate(t, readTemplate(t, "cluster.yaml"), params)
	g.called = make(map[string]string)
}

// expect checks the operations since use. They must need every action that the parameter adds.
func (g *guardedS3) expect(t *testing.T, operations string) {
	t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	if got := slices.Sorted(maps.Keys(g.called)); !equal(got, operations) {
		t.Errorf("got the operations %v, want %s", got, operations)
	}
	all := statements(at(g.role.resources()["PeerRole"], "Policies"))
	for _, action := range anyList(at(all[len(all)-1], "Action")) {
		if !slices.Contains(slices.Collect(maps.Values(g.called)), action.(string)) {
			t.Errorf("the role allows %s, which no request needs", action)
		}
	}
}

// A real peer exports and adopts with the stack's role, and the role allows no more than that.
func TestRoleAllowsMoves(t *testing.T) {
	g := startGuardedS3(t)
	p := startPeer(t, "")
	large := testkit.RandomBytes(9 << 20) // needs two parts
	root, err := p.Add(large, "")
	if err != nil {
		t.Fatal(err)
	}
	refused := func(advice string, args ...string) {
		t.Helper()
		if out, err := command(t, p, args...); err == nil || !strings.Contains(out, advice) {
			t.Errorf("underlay %v: got %v, %s, want a refusal with %q", args, err, out, advice)
		}
	}

	g.use(t, "")
	refused("ExportTo", "export", "s3://moves/out")
	g.use(t, "s3://moves/out", "ExportTo")
	mustCommand(t, p, "export", "s3://moves/out/today")
	mustCommand(t, p, "export", "s3://moves/out/today")
	refused("AccessDenied", "export", "s3://moves/outside")
	refused("AdoptFrom", "adopt", "s3://moves/out/today")
	to, err := folder.Open(t.Context(), "s3://moves/out", folder.Options{})
	if err != nil {
		t.Fatal(err)
	}
	_ = to.Create(t.Context(), "interrupted.car", func(w io.Writer) error { // fails on purpose
		_, err := io.Copy(w, bytes.NewReader(large))
		return errors.Join(err, io.ErrUnexpectedEOF)
	})
	if err := to.Put(t.Context(), "other/object", nil); err != nil {
		t.Fatal(err)
	}
	g.expect(t, "[AbortMultipartUpload CompleteMultipartUpload CreateMultipartUpload ListObjectsV2 "+
		"PutObject UploadPart]")

	g.use(t, "s3://moves/out/today", "AdoptFrom")
	mustCommand(t, p, "adopt", "s3://moves/out/today")
	refused("AdoptFrom", "adopt", "s3://moves/out/other")
	refused("ExportTo", "export", "s3://moves/out/today/again")
	g.use(t, "s3://moves", "AdoptFrom")
	mustCommand(t, p, "adopt", "s3://moves/out/today/"+root+".car")
	refused("no CID in x-amz-meta-cid", "adopt", "--kind", "filebase", "s3://moves/out/other")
	g.expect(t, "[GetObject HeadObject ListObjectsV2]")
}

// A new cluster restores the backup of another one with the right to read it.
func TestRoleAllowsRestore(t *testing.T) {
	const place, secret = "s3://moves/saved", "cluster.secret: " + clusterSecret
	g := startGuardedS3(t)
	g.use(t, place, "AdoptFrom", "ExportTo")
	old := startPeer(t, secret+"\nbackup: {every: 0s, to: '"+place+"'}")
	root, err := old.Add([]byte("saved"), "")
	if err != nil {
		t.Fatal(err)
	}
	mustCommand(t, old, "backup")
	g.use(t, place, "AdoptFrom")
	p := startPeer(t, secret)
	mustCommand(t, p, "restore", "--yes", place)
	if got, err := p.Fetch("/ipfs/" + root); string(got) != "saved" {
		t.Errorf("got %q, %v, want the saved content", got, err)
	}
	g.expect(t, "[GetObject ListObjectsV2]")
}

// The places of moves must not widen the policy, and their key works only through S3.
func TestMoveParameters(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	for _, name := range []string{"AdoptFrom", "ExportTo"} {
		allowed := regexp.MustCompile("^" + tmpl.Parameters[name].AllowedPattern + "$")
		for place, want := range map[string]bool{"": true, "s3://a.b-c": true, "s3://abc/x/y_1": true,
			"s3://abc/": false, "s3://*": false, "s3://abc/*": false, "s3://abc/${x}": false} {
			if allowed.MatchString(place) != want {
				t.Errorf("%s=%s: got it accepted: %t", name, place, !want)
			}
		}
	}
	e := evaluate(t, tmpl, map[string]string{"AdoptFrom": "s3://a", "ExportTo": "s3://b/c",
		"MoveKeyArn": "arn:key"})
	if got := changed(evaluate(t, tmpl, nil), e); !equal(got, "[PeerRole]") {
		t.Errorf("the update changes %v, want only PeerRole", got)
	}
	all := statements(at(e.resources()["PeerRole"], "Policies"))
	if want := "map[Action:[kms:GenerateDataKey kms:Decrypt] Condition:map[StringLike:" +
		"map[kms:ViaService:s3.*]] Effect:Allow Resource:arn:key]"; !equal(all[len(all)-1], want) {
		t.Errorf("got the statement %v, want %s", all[len(all)-1], want)
	}
}
