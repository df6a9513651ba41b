package pinservice

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

const (
	adminToken = "the admin token of the upload tests"
	png        = "\x89PNG\r\n\x1a\n"
	deniedFile = png + "denied"
	formType   = "multipart/form-data; boundary=x"
	formStart  = "--x\r\nContent-Disposition: form-data; name=file; filename=cat.png\r\n" +
		"Content-Type: image/png\r\n\r\n"
	formEnd = "\r\n--x--\r\n"
)

func formOf(content string) string { return formStart + content + formEnd }

// uploadRig is the service of a real peer, behind its guard.
type uploadRig struct {
	*Service
	t       *testing.T
	peer    *peer.Peer
	private http.Handler
	later   *atomic.Int64 // the nanoseconds by which the clock of the links is ahead
}

func newUploadRig(t *testing.T) uploadRig {
	p := peertest.Start(t, func(o *peer.Options) { o.Secret = bytes.Repeat([]byte{7}, 32) })
	ctx, logger := authz.AsOperator(t.Context()), slog.New(slog.DiscardHandler)
	testkit.Await(t, "the upgrade is finished", func() bool {
		_, err := p.FinishUpgrade(ctx)
		return err == nil
	})
	guard, err := accounts.Open(p, accounts.Options{Logger: logger,
		Settings: accounts.Settings{AdminToken: adminToken}})
	testkit.Must(t, err)
	served := make(chan error)
	go func() { served <- guard.Feature().Serve(ctx) }()
	t.Cleanup(func() { <-served })
	s, err := Open(p, Options{Logger: logger, Owner: guard.Owner, Accounts: guard,
		Gateway: "http://0.0.0.0:8080",
		Denies:  func(c cid.Cid) bool { return c.String() == testkit.BlockCID(deniedFile) }})
	testkit.Must(t, err)
	testkit.Must(t, p.Pinset().Resources.Register(s))
	testkit.Must(t, guard.UseRoutes(append(guard.Feature().Routes, s.Feature().Routes...)))
	r := uploadRig{s, t, p, guard.Wrap(s.Feature().Handler, accounts.Private), new(atomic.Int64)}
	s.links.now = func() time.Time { return time.Now().Add(time.Duration(r.later.Load())) }
	return r
}

// run runs a subtest with the same peer.
func (r uploadRig) run(name string, test func(*testing.T, uploadRig)) {
	r.t.Run(name, func(t *testing.T) {
		r.t = t
		test(t, r)
	})
}

func (r uploadRig) send(h http.Handler, method, url, token string, body io.Reader) response {
	req := httptest.NewRequestWithContext(r.t.Context(), method, url, body)
	req.Header.Set("Content-Type", formType)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, req)
	return response{w.Code, w.Header(), w.Body.String()}
}

// ask sends a request to the private listener.
func (r uploadRig) ask(token, method, path, body string) response {
	return r.send(r.private, method, path, token, strings.NewReader(body))
}

// token creates a token with the scope add.
func (r uploadRig) token(more string) api.Grant {
	return want[api.Grant](r.t, r.ask(adminToken, "POST", "/access/tokens",
		`{"name":"shop","scopes":["add"]`+more+`}`), http.StatusCreated)
}

func (r uploadRig) link(token, body string) string {
	r.t.Helper()
	return want[api.UploadLink](r.t, r.ask(token, "POST", "/psa/uploads/links", body), 200).URL
}

// visit sends a body to a link.
func (r uploadRig) visit(link string, body io.Reader) response {
	return r.send(http.HandlerFunc(r.serveLink), "POST", link, "", body)
}

func (r uploadRig) upload(link, content string) response {
	return r.visit(link, strings.NewReader(formOf(content)))
}

// hasBlock reports whether the node has the raw block with this content.
func (r uploadRig) hasBlock(content string) bool {
	has, err := r.peer.Node().Blockstore.Has(r.t.Context(), cid.MustParse(testkit.BlockCID(content)))
	testkit.Must(r.t, err)
	return has
}

func TestUploads(t *testing.T) {
	r := newUploadRig(t)
	r.run("with a token", testUploadWithAToken)
	r.run("link works once", testLinkWorksOnce)
	r.run("lost first upload", testRetrySuppliesLostContent)
	r.run("invalid links", testInvalidLinks)
	r.run("refused files", testRefusedFiles)
	r.run("quotas", testQuotasOfLinks)
	r.run("revocation", testRevocationEndsLinks)
	r.run("other ends of credentials", testLinksEndWithTheirCredentials)
	r.run("trickling bodies", testTricklingBodiesEnd)
	r.run("failed tries", testFailedTriesAreBounded)
	r.run("equal files", testEqualFilesAreBounded)
	r.run("restore", testRestoreRevivesNoLink)
	r.run("expiry", testLinksAndMarksExpire) // last, because it sets the clock
}

func testUploadWithAToken(t *testing.T, r uploadRig) {
	token, large := r.token("").Token, png+string(testkit.Noise(1, 1<<20))
	made := want[PinStatus](t, r.ask(token, "POST", "/psa/uploads?meta-a=b", formOf(large)), 200)
	meta := map[string]string{"a": "b", api.MetaUploadType: "image/png",
		api.MetaUploadSize: strconv.Itoa(len(large))}
	listed := want[PinResults](t, r.ask(token, "GET", "/psa/pins", ""), 200).Results
	if len(listed) != 1 || listed[0].RequestID != made.RequestID || made.Status != statusPinned ||
		listed[0].Pin.Name != "cat.png" || !maps.Equal(listed[0].Pin.Meta, meta) {
		t.Errorf("made %+v, listed %+v", made, listed)
	}
	entry, err := r.state.Local().Entry(t.Context(), made.Pin.Cid)
	testkit.Must(t, err)
	if len(entry.Claims) != 1 || len(entry.Pin.Metadata) > 0 || entry.Pin.Name != "" {
		t.Errorf("the claims are %+v, want one without name and metadata", entry.Claims)
	}
	own := want[PinStatus](t, r.ask(adminToken, "POST", "/psa/pins", `{"name":"own","cid":"`+
		testkit.BlockCID("own")+`","meta":{"upload_type":"avatar"}}`), http.StatusAccepted)
	entry, err = r.state.Local().Entry(t.Context(), own.Pin.Cid)
	if err != nil || entry.Pin.Name != "own" {
		t.Errorf("a request with an application's own upload_type has the pin %+v, %v", entry.Pin, err)
	}
	for _, query := range []string{"expire-in=1h", "meta-upload_type=a", "meta-a=1&meta-a=2"} {
		if got := r.ask(token, "POST", "/psa/uploads?"+query, formOf("a")); got.code != 400 {
			t.Errorf("%s: %+v", query, got)
		}
	}
}

func testLinkWorksOnce(t *testing.T, r uploadRig) {
	token := r.token("").Token
	link := r.link(token, `{"types":["image/*"],"meta":{"owner":"ann"}}`)
	if !strings.HasPrefix(link, "http://example.com:8080/_underlay/upload?token=") {
		t.Errorf("the link is %s", link)
	}
	first := want[PinStatus](t, r.upload(link+"&meta-owner=bob", png+"first"), 200)
	want[PinStatus](t, r.ask(token, "GET", "/psa/pins/"+first.RequestID, ""), 200)
	second := want[PinStatus](t, r.upload(link, png+"second"), 409)
	if second.RequestID != first.RequestID || second.Pin.Meta["owner"] != "ann" ||
		second.Pin.Cid.String() != testkit.BlockCID(png+"first") || r.hasBlock(png+"second") {
		t.Errorf("first %+v, second %+v", first, second)
	}
	path := "/psa/pins/" + first.RequestID + "?all-owners=true"
	if got := r.ask(adminToken, "DELETE", path, ""); got.code != http.StatusAccepted {
		t.Fatalf("delete: %+v", got)
	}
	want[any](t, r.upload(link, png+"first"), 410)
}

func testInvalidLinks(t *testing.T, r uploadRig) {
	for _, body := range []string{`{"expires":"25h"}`, `{"expires":"0s"}`, `{"max_bytes":0}`,
		`{"types":[]}`, `{"types":["image/jpg"]}`, `{"types":["*/*"]}`, `{"maxbytes":1}`,
		`{"meta":{"a":null}}`, `{"meta":{"upload_size":"1"}}`,
		`{"meta":{"a":"` + strings.Repeat("a", maxLinkBytes) + `"}}`} {
		if got := r.ask(adminToken, "POST", "/psa/uploads/links", body); got.code != 400 {
			t.Errorf("%.40s: %+v", body, got)
		}
	}
	got := r.ask(adminToken, "POST", "/psa/uploads/links", `{"expires":600}`)
	if got.code != 400 || !strings.Contains(got.body, "expires: ") {
		t.Errorf("a lifetime in seconds: %+v, want the name of the field", got)
	}
	link := r.link(adminToken, "")
	path, _, _ := strings.Cut(link, "?")
	for _, forged := range []string{path, link[:len(link)-4], link + "AAAA", link + "!"} {
		want[any](t, r.upload(forged, "forged"), 403)
	}
}

// A refusal leaves no block, and does not spend the link.
func testRefusedFiles(t *testing.T, r uploadRig) {
	link := r.link(adminToken, `{"types":["image/*"],"max_bytes":100}`)
	for _, c := range []struct {
		content, end string
		status       int
	}{
		{"<html><script>alert(1)</script>", formEnd, 415},
		{`<svg xmlns="http://www.w3.org/2000/svg"></svg>`, formEnd, 415},
		{png + strings.Repeat("a", 93), formEnd, 413},
		{png + strings.Repeat("a", 3*formOverhead), formEnd, 413},
		{deniedFile, formEnd, 451},
		{png + "cut off", "", 400},
		{png + "cut off later", "\r\n--x", 400},
		{png + "two files", "\r\n" + formOf(png), 400},
	} {
		got := r.visit(link, strings.NewReader(formStart+c.content+c.end))
		if got.code != c.status || r.hasBlock(c.content) {
			t.Errorf("%.40q: %+v, want %d and no block", c.content, got, c.status)
		}
	}
	want[PinStatus](t, r.upload(link, png+strings.Repeat("a", 92)), 200)
}

func testQuotasOfLinks(t *testing.T, r uploadRig) {
	for i, quota := range []string{`,"max_pins":1`, `,"max_bytes":20`} {
		token := r.token(quota).Token
		link, content := r.link(token, ""), fmt.Sprint("within a quota ", i)
		want[PinStatus](t, r.upload(link, content), 200)
		want[PinStatus](t, r.upload(link, content), 409)
		got := r.upload(r.link(token, ""), "over a quota")
		if got.code != 507 || strings.Contains(got.body, "shop") || r.hasBlock("over a quota") {
			t.Errorf("%s: %+v", quota, got)
		}
		want[any](t, r.ask(token, "POST", "/psa/uploads", formOf("a new file")), 409)
		want[PinStatus](t, r.ask(token, "POST", "/psa/uploads", formOf(content)), 200) // counts once
	}
}

// begin starts an upload, and returns when the handler reads it. finish sends the end of the form.
func (r uploadRig) begin(link, content string) (finish func() response) {
	body, sender := io.Pipe()
	done := make(chan response)
	go func() {
		got := r.visit(link, body)
		body.Close()
		done <- got
	}()
	_, err := io.WriteString(sender, formStart+content)
	testkit.Must(r.t, err)
	return func() response {
		_, _ = io.WriteString(sender, formEnd) // fails if the handler has given up
		sender.Close()
		return <-done
	}
}

func testRevocationEndsLinks(t *testing.T, r uploadRig) {
	token := r.token("")
	running, unused := r.link(token.Token, ""), r.link(token.Token, "")
	finish := r.begin(running, "revoked")
	want[any](t, r.upload(running, "at the same time"), 429)
	if got := r.ask(adminToken, "DELETE", "/access/tokens/"+token.ID, ""); got.code != 204 {
		t.Fatalf("revoke: %+v", got)
	}
	want[any](t, r.upload(unused, "revoked"), 403)
	want[any](t, finish(), 403)
}

func testFailedTriesAreBounded(t *testing.T, r uploadRig) {
	link := r.link(adminToken, "")
	for range maxFailedTries {
		want[any](t, r.visit(link, strings.NewReader(formStart+strings.Repeat("a", 1<<20+9))), 400)
	}
	want[any](t, r.upload(link, "too late"), 410)
}

func testEqualFilesAreBounded(t *testing.T, r uploadRig) {
	r.maxEqual = 2
	defer func() { r.maxEqual = maxEqualUploads }()
	token := r.token("").Token
	for _, status := range []int{200, 200, 507} {
		want[any](t, r.upload(r.link(token, ""), "equal"), status)
	}
	want[any](t, r.upload(r.link(adminToken, ""), "equal"), 200)
}

func testRestoreRevivesNoLink(t *testing.T, r uploadRig) {
	ctx := authz.AsOperator(t.Context())
	before, after, unused := r.link(adminToken, ""), r.link(adminToken, ""), r.link(adminToken, "")
	kept := want[PinStatus](t, r.upload(before, "before the backup"), 200)
	backup := peertest.Backup(t, r.peer)
	want[PinStatus](t, r.upload(after, "after the backup"), 200)
	_, err := r.peer.Restore(ctx, backup)
	testkit.Must(t, err)
	want[PinStatus](t, r.upload(before, "again"), 409)
	want[any](t, r.upload(after, "again"), 410)
	want[PinStatus](t, r.upload(unused, "after the restore"), 200)

	other := newUploadRig(t)
	backup.TakeOver = true
	_, err = other.peer.Restore(ctx, backup)
	testkit.Must(t, err)
	want[PinStatus](t, other.ask(adminToken, "GET", "/psa/pins/"+kept.RequestID, ""), 200)
	want[PinStatus](t, other.upload(other.link(adminToken, ""), "in the other cluster"), 200)
	want[any](t, other.upload(after, "again"), 403)
}

func testLinksAndMarksExpire(t *testing.T, r uploadRig) {
	ctx := authz.AsOperator(t.Context())
	spent, slow, tooSlow := r.link(adminToken, ""), r.link(adminToken, ""), r.link(adminToken, "")
	unused := r.link(adminToken, "")
	first := want[PinStatus](t, r.upload(spent, "spent"), 200)
	finish, finishLate := r.begin(slow, "slow"), r.begin(tooSlow, "too slow")
	r.later.Store(int64(11 * time.Minute))
	want[any](t, r.upload(unused, "unused"), 410)
	if retry := want[PinStatus](t, r.upload(spent, "spent"), 409); retry.RequestID != first.RequestID {
		t.Errorf("a retry after the expiry got %+v, want %+v", retry, first)
	}
	want[PinStatus](t, finish(), 200)
	r.later.Add(int64(finishWithin))
	want[any](t, r.upload(spent, "spent"), 410)
	want[any](t, finishLate(), 410)
	for _, wantMarks := range []bool{true, false} {
		more, err := r.links.sweep(ctx)
		testkit.Must(t, err)
		marks, err := r.links.marks.All(ctx)
		testkit.Must(t, err)
		if more != wantMarks || len(marks) > 0 != wantMarks {
			t.Errorf("%d marks, more: %t; want marks: %t", len(marks), more, wantMarks)
		}
		r.later.Add(int64(keepMarksFor - finishWithin))
	}
}

// A gateway of the previous release lacks the route.
func TestLinksNeedTheFinishedUpgrade(t *testing.T) {
	links := newLinkStore(newRig(t).Consensus, nil, time.Now)
	_, err := links.seal(authz.AsOperator(t.Context()), link{})
	if fault.Status(err) != http.StatusConflict {
		t.Errorf("got %v, want 409", err)
	}
}
