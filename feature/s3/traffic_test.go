package s3

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/traffic"
	"github.com/underlay/underlay/test/testkit"
)

// exceedAllowance requests the object "file", whose content exceeds the rest of the allowance. Only
// a range starts, and spends it.
func (c caller) exceedAllowance(m *traffic.Meter, content string) {
	stranger := c.anonymous()
	stranger.do("GET /file").fails(429, "SlowDown").is(429, "Retry-After: ", "100000 bytes")
	stranger.do("HEAD /file").is(200)
	stranger.do("GET /file", "Range: bytes=0-1").shows(206, "xx")

	private := c.withPrivateBucket("-private")
	private.put("file", content)
	r, w := httptest.NewRequest("GET", private.share("file").Address, nil), httptest.NewRecorder()
	c.Shares().ServeHTTP(
		&traffic.Response{ResponseWriter: w, Flow: m.Begin(traffic.Recipient{}), Request: r}, r)
	if w.Code != 429 || w.Header().Get("Retry-After") == "" {
		c.t.Errorf("a share link: status %d, %v", w.Code, w.Header())
	}

	res, err := http.DefaultTransport.RoundTrip(stranger.request("GET /file", "", "Range: bytes=0-"))
	testkit.Must(c.t, err)
	defer res.Body.Close()
	if n, err := io.Copy(io.Discard, res.Body); err == nil {
		c.t.Errorf("%d bytes beyond the allowance look complete", n)
	}
}

func TestOnlyAnonymousReadsAreMetered(t *testing.T) {
	t.Parallel()
	m := traffic.Open(t.Context(), traffic.Options{Limits: traffic.Limits{Monthly: 2e6},
		File:   filepath.Join(t.TempDir(), "traffic.json"),
		Logger: slog.New(slog.DiscardHandler)})
	defer m.Close()
	s := startServer(t)
	s.handler.o.Traffic = m
	ann := caller{server: s, t: t, key: s.ann}.withNewBucket("metered")
	ann.send("PUT ?policy", `{"Statement":[{"Effect":"Allow","Principal":"*","Action":["s3:GetObject",`+
		`"s3:ListBucket"],"Resource":["arn:aws:s3:::BUCKET","arn:aws:s3:::BUCKET/*"]}]}`).is(204)
	ann.send("PUT ?cors", element("CORSConfiguration", element("CORSRule",
		element("AllowedOrigin", "*"), element("AllowedMethod", "GET")))).is(200)
	content := strings.Repeat("x", 100_000)
	ann.put("file", content, "Cache-Control: max-age=60")
	link, _, err := signerOfS3().PresignHTTP(t.Context(), ann.credentials(),
		ann.anonymous().request("GET /file?X-Amz-Expires=600", ""), "UNSIGNED-PAYLOAD", "s3", testRegion,
		time.Now())
	testkit.Must(t, err)
	readSigned := func() {
		before := m.Level().Sent
		ann.do("GET /file").shows(200, content)
		r := ann.anonymous().request("GET /file?"+strings.SplitN(link, "?", 2)[1], "")
		ann.roundTrip(r).shows(200, content)
		if m.Level().Sent-before >= uint64(len(content)) {
			t.Error("a signed read was counted")
		}
	}
	readSigned()

	stranger := ann.anonymous()
	s.handler.meteredReads.TryAcquire(maxMeteredReads)
	stranger.do("GET /file").fails(429, "SlowDown")
	readSigned()
	s.handler.meteredReads.Release(1)
	stranger.do("GET /file").shows(200, content)
	testkit.Must(t, s.handler.meteredReads.Acquire(t.Context(), 1)) // the read has freed its place
	s.handler.meteredReads.Release(maxMeteredReads)
	ann.exceedAllowance(m, content)
	for _, line := range []string{"GET /file", "GET /missing", "GET ", "GET ?list-type=2"} {
		stranger.do(line, "Origin: https://app.test").fails(429, "SlowDown").
			is(429, "Retry-After: ", "Cache-Control: no-store", "Access-Control-Allow-Origin: *")
	}
	stranger.do("HEAD /file").is(429)
	readSigned()
	if u := m.Usage(10); len(u.Roots) != 1 || u.Roots[0].Name != "s3://metered" ||
		u.Clients[0].Name != "127.0.0.1" || u.Roots[0].Bytes < 155_000 {
		t.Errorf("%+v", u)
	}
}
