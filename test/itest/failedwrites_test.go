package itest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
)

// tracedWrite is a request, and the trace that it must leave.
type tracedWrite struct {
	name   string
	counts string // the labels api and outcome of underlay_writes_total; empty: it is no write
	sees   string // a part of the client's response
	logs   string // the path and a part of the error in a log line; empty: none is needed
	send   func() string
}

// writeRig sends requests without retries. Each returns the status, the body and the trailer.
type writeRig struct {
	*Cluster
	leader, follower *Peer
	key              api.S3Key
	limited          string // a token with a small quota
}

// Each failed write of each API is counted once and logged, also if its status is 200. Only the
// cluster's faults count as failed, for the alert.
func TestFailedWritesLeaveATrace(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "log: {format: json}\n")
	r := writeRig{Cluster: c, leader: c.Leader(), follower: c.Follower()}
	r.leader.postFor(t, "/access/s3keys", `{"scopes": ["admin"], "kind": "on-ipfs"}`, &r.key)
	_, r.limited = r.leader.makeLimited(t, `"max_bytes": 10, "files": true`)
	c.must(r.s3().CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("traces")}))
	c.must(r.leader.RPC("files/mkdir", "/there"))

	r.check(t, "a healthy cluster", r.successes())
	r.check(t, "mistakes of clients", r.mistakes())
	r.check(t, "mistakes of tenants", r.mistakesOfTenants(t))
	others := c.Others(r.leader)
	c.awaitSizes(t, map[*Peer]int{others[0]: 1, others[1]: 1})
	r.check(t, "too few copies", r.withTooFewCopies())
	limitStorage(t, "1GB", others...)
	c.KillAll(others...)
	awaitNoLeader(t, r.leader)
	r.check(t, "no leader", r.withoutLeader())
	c.RestartReady(others...)
	if strings.Contains(r.leader.log(t), "secret-key") {
		t.Error("the log has the key of an object")
	}
}

func (r writeRig) successes() []tracedWrite {
	pin := InlineCID("a traced pin")
	return []tracedWrite{
		{"add", "rpc ok", "200 ", "", r.upload(r.leader.API + "/api/v0/add")},
		{"forwarded", "rpc ok", "200 ", "", r.post(r.follower.API+"/api/v0/files/mkdir?arg=/new", "")},
		{"REST pin", "rest ok", "200 ", "", r.post(r.leader.REST+"/pins/"+pin, "")},
		{"request", "psa ok", "202 ", "", r.post(r.leader.PSA+"/pins", `{"cid":"`+pin+`"}`)},
		{"object", "s3 ok", "<nil>", "", r.putObject("traces")},
		{"console", "console ok", "200 ", "", r.upload(r.leader.API + "/ui/add")},
		{"failed read", "", "500 ", "", r.post(r.leader.API+"/api/v0/files/stat?arg=/absent", "")},
	}
}

func (r writeRig) mistakes() []tracedWrite {
	rpc, limited := r.leader.API+"/api/v0/", []string{"Authorization", "Bearer " + r.limited}
	absent := missingCIDOf("a traced mistake")
	const record = "bafyqabfbmfqqc" // inline, {"a": 1}
	name := "/ipns/" + testkit.PeerID(r.t).String()
	noRoot := testkit.CAR([]cid.Cid{cid.MustParse(absent)}, nil)
	return []tracedWrite{
		{"kubo's 500", "rpc refused", "500 ", "/api/v0/pin/rm not pinned",
			r.post(rpc+"pin/rm?arg="+InlineCID("not pinned"), "")},
		{"forwarded", "rpc refused", "500 ", "/api/v0/files/mkdir exists",
			r.post(r.follower.API+"/api/v0/files/mkdir?arg=/there", "")},
		{"error in the output", "rpc refused", "200 ", "/api/v0/dag/import " + absent,
			r.uploadOf(rpc+"dag/import", noRoot)},
		{"quota", "rpc refused", "over quota", "/api/v0/add over quota",
			r.upload(rpc+"add", limited...)},
		{"quota, forwarded", "rpc refused", "507 ", "/api/v0/files/write over quota",
			r.upload(r.follower.API+"/api/v0/files/write?create=true&arg=/large", limited...)},
		{"no credential", "rpc refused", "401 ", "", r.upload(rpc+"add", "Authorization", "")},
		{"client leaves", "rpc abandoned", "canceled", "", r.abandon(rpc + "add")},
		{"REST client leaves", "rest abandoned", "canceled", "", r.abandon(r.leader.REST + "/add")},
		{"REST pin", "rest refused", "400 ", "", r.post(r.leader.REST+"/pins/nonsense", "")},
		{"unknown name", "rest refused", "500 ", "/pins" + name + " could not resolve",
			r.post(r.leader.REST+"/pins"+name, "")},
		{"path into a block", "rest refused", "inside a block", "",
			r.post(r.leader.REST+"/pins/ipld/"+record+"/a", "")},
		{"unknown field", "rest refused", "500 ", "",
			r.post(r.leader.REST+"/pins/ipld/"+record+"/b", "")},
		{"unknown content", "rest refused", "503 ", "/names/site/check was not found",
			r.post(r.leader.REST+"/names/site/check", `{"cid":"`+absent+`"}`)},
		{"damaged backup", "rest refused", "damaged", "", r.post(r.leader.REST+"/backups/jobs",
			fmt.Sprintf(`{"kind":"restore","dry_run":true,"from":%q}`, r.damagedBackup()))},
		{"REST quota", "rest refused", "over quota", "/add over quota",
			r.upload(r.leader.REST+"/add", limited...)},
		{"line", "rest refused", `200 {"line":1`, "", r.post(r.leader.REST+"/pins", "{}\n")},
		{"request", "psa refused", "400 ", "", r.post(r.leader.API+"/psa/pins", "{}")},
		{"object", "s3 refused", "NoSuchBucket", "", r.putObject("absent")},
		{"key like a command", "s3 refused", "403 ", "", r.post(r.leader.S3+"/api/v0/cat?uploads", "")},
		{"one of many objects", "s3 refused", "1 errors", "", r.deleteVersion("nonsense")},
		{"console", "console refused", "507 ", "/ui/add over quota",
			r.upload(r.leader.API+"/ui/add", limited...)},
	}
}

// damagedBackup returns a directory whose only snapshot cannot be decoded.
func (r writeRig) damagedBackup() string {
	dir := r.t.TempDir()
	file := filepath.Join(dir, "snapshots", "20260101T000000.000Z-00000000.json")
	r.must(nil, errors.Join(os.Mkdir(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)))
	return dir
}

// mistakesOfTenants makes the accounts tenants, whose commands reach the leader under another path.
func (r writeRig) mistakesOfTenants(t *testing.T) []tracedWrite {
	reload(t, r.follower, "access.tenants",
		func(s map[string]any) { set(s, "access", "tenants", true) })
	for _, p := range r.Peers {
		Eventually(t, time.Minute, func() error {
			if status, err := p.Try(http.MethodGet, p.API+"/overview", r.limited); status != 403 {
				return fmt.Errorf("the overview for a tenant: status %d, %v", status, err)
			}
			return nil
		})
	}
	files, limited := r.follower.API+"/api/v0/files/", []string{"Authorization", "Bearer " + r.limited}
	return []tracedWrite{
		{"kubo's 500", "rpc refused", "500 ", "/api/v0/files/mv exist",
			r.upload(files+"mv?arg=/absent&arg=/b", limited...)},
		{"quota", "rpc refused", "507 ", "", r.upload(files+"write?create=true&arg=/a", limited...)},
	}
}

func (r writeRig) withTooFewCopies() []tracedWrite {
	const few = " too few peers hold"
	add, proxied := r.leader.API+"/api/v0/add", []string{"X-Forwarded-For", "192.0.2.1"}
	three := fmt.Sprintf(`{"cid":%q,"replication_factor_min":3,"replication_factor_max":3}`+"\n",
		InlineCID("three copies"))
	return []tracedWrite{
		{"trailer", "rpc failed", "200 ", "/api/v0/add" + few, r.stream(add)},
		{"status", "rpc failed", "504 ", "/api/v0/add" + few, r.upload(add, proxied...)},
		{"forwarded", "rpc failed", few, "/api/v0/block/put" + few,
			r.upload(r.follower.API+"/api/v0/block/put?pin=true", "X-Underlay-Peer", r.leader.ID)},
		{"REST trailer", "rest failed", "200 ", "/add" + few, r.stream(r.leader.REST + "/add")},
		{"REST status", "rest failed", `"error_code":"timeout"`, "/add" + few,
			r.upload(r.leader.REST + "/add?stream-channels=false")},
		{"line", "rest failed", `200 {"line":1`, "/pins add a peer",
			r.post(r.leader.REST+"/pins", three)},
		{"object", "s3 failed", "504", "/traces/" + few, r.putObject("traces")},
		{"console", "console failed", "504 ", "/ui/add" + few, r.upload(r.leader.API + "/ui/add")},
	}
}

func (r writeRig) withoutLeader() []tracedWrite {
	request := `{"cid":"` + InlineCID("no leader") + `"}`
	return []tracedWrite{
		{"key", "rpc failed", "503 ", "/api/v0/key/gen leader",
			r.post(r.leader.API+"/api/v0/key/gen?arg=alone", "")},
		{"token", "rest failed", "503 ", "/access/tokens leader",
			r.post(r.leader.REST+"/access/tokens", `{"name":"a","scopes":["read"]}`)},
		{"request", "psa failed", "503 ", "/pins leader", r.post(r.leader.PSA+"/pins", request)},
		{"request below /psa", "psa failed", "503 ", "/psa/pins leader",
			r.post(r.leader.API+"/psa/pins", request)},
		{"objects", "s3 failed", "503", "/traces ", r.deleteVersion("null")},
		{"console", "console failed", "503 ", "/ui/add leader", r.upload(r.leader.API + "/ui/add")},
	}
}

// check sends the requests at the same time, and compares the counters of all peers and their logs.
func (r writeRig) check(t *testing.T, state string, writes []tracedWrite) {
	t.Helper()
	want := r.counted()
	for i, got := range syncs.Parallel(writes, func(w tracedWrite) string { return w.send() }) {
		w := writes[i]
		if !strings.Contains(got, w.sees) {
			t.Errorf("%s, %s (%s): the client got %.400q, want %q", state, w.name, w.counts, got, w.sees)
		}
		if w.counts != "" {
			want[w.counts]++
		}
	}
	Eventually(t, time.Minute, func() error {
		var errs []error
		if got := r.counted(); !maps.Equal(got, want) {
			errs = append(errs, fmt.Errorf("%s: counted %v, want %v", state, got, want))
		}
		for _, w := range writes {
			if w.logs != "" && !r.hasLogged(t, w) {
				errs = append(errs, fmt.Errorf("%s, %s: no log line for %s %s", state, w.name, w.counts,
					w.logs))
			}
		}
		return errors.Join(errs...)
	})
}

// counted returns the sums of underlay_writes_total that are not 0.
func (r writeRig) counted() map[string]int {
	series := regexp.MustCompile(`underlay_writes_total{api="(\w+)",outcome="(\w+)"} ([1-9]\d*)`)
	sums := make(map[string]int)
	for _, p := range r.running() {
		text, err := p.Do(http.MethodGet, p.API+"/metrics")
		r.must(nil, err)
		for _, m := range series.FindAllStringSubmatch(string(text), -1) {
			n, _ := strconv.Atoi(m[3]) // the pattern admits only numbers
			sums[m[1]+" "+m[2]] += n
		}
	}
	return sums
}

// hasLogged reports whether the leader has logged a write. Only a failed one may be a warning.
func (r writeRig) hasLogged(t *testing.T, w tracedWrite) bool {
	name, outcome, _ := strings.Cut(w.counts, " ")
	path, reason, _ := strings.Cut(w.logs, " ")
	return slices.ContainsFunc(r.leader.logged(t), func(l map[string]any) bool {
		return l["msg"] == "write "+outcome && l["api"] == name && l["path"] == path &&
			(l["level"] == "WARN") == (outcome == "failed") && l["request"] != nil &&
			strings.Contains(fmt.Sprint(l["error"]), reason)
	})
}

// request sends a POST. header has pairs of names and values.
func (r writeRig) request(ctx context.Context, url string, body io.Reader,
	header ...string) string {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, body)
	if err != nil {
		return err.Error()
	}
	req.Header.Set("Authorization", "Bearer "+adminToken)
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return fmt.Sprintf("%d %s %v %v", resp.StatusCode, text, resp.Trailer, err)
}

func (r writeRig) post(url, body string) func() string {
	return func() string {
		return r.request(r.t.Context(), url, strings.NewReader(body),
			"Content-Type", "application/json")
	}
}

// newContent returns content that no other request has.
func newContent() []byte { return fmt.Appendf(nil, "%64s", rand.Text()) }

func (r writeRig) upload(url string, header ...string) func() string {
	return r.uploadOf(url, newContent(), header...)
}

func (r writeRig) uploadOf(url string, content []byte, header ...string) func() string {
	body, contentType := FileForm(content)
	return func() string {
		return r.request(r.t.Context(), url, body, append(header, "Content-Type", contentType)...)
	}
}

// stream uploads a file of unknown length, whose response begins before the upload has ended.
func (r writeRig) stream(url string) func() string {
	form, contentType := FileForm(newContent())
	return func() string {
		return r.request(r.t.Context(), url, io.MultiReader(form), "Content-Type", contentType)
	}
}

// abandon disconnects in the middle of an upload, once the peer has asked for it.
func (r writeRig) abandon(url string) func() string {
	form, contentType := FileForm(testkit.Noise(1, 64<<10))
	return func() string {
		body := io.MultiReader(io.LimitReader(form, 32<<10), iotest.ErrReader(context.Canceled))
		return r.request(r.t.Context(), url, body, "Content-Type", contentType,
			"Expect", "100-continue")
	}
}

func (r writeRig) s3() *s3.Client {
	return s3.New(s3Client(r.leader.S3, r.key).Options(), func(o *s3.Options) {
		o.Retryer = aws.NopRetryer{}
	})
}

func (r writeRig) putObject(bucket string) func() string {
	return func() string {
		_, err := r.s3().PutObject(r.t.Context(), &s3.PutObjectInput{Bucket: &bucket,
			Key: new("secret-key-" + rand.Text()), Body: bytes.NewReader(newContent())})
		return fmt.Sprint(err)
	}
}

// deleteVersion sends DeleteObjects, which reports the errors of single objects with status 200.
func (r writeRig) deleteVersion(version string) func() string {
	return func() string {
		out, err := r.s3().DeleteObjects(r.t.Context(), &s3.DeleteObjectsInput{Bucket: new("traces"),
			Delete: &types.Delete{Objects: []types.ObjectIdentifier{{Key: new("secret-key"),
				VersionId: &version}}}})
		return fmt.Sprint(len(cmp.Or(out, &s3.DeleteObjectsOutput{}).Errors), " errors ", err)
	}
}
