package s3test

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	formdata "mime/multipart"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/underlay/underlay/test/testkit"
)

// TestGuards checks on one peer that every restriction is applied or refused.
func TestGuards(t *testing.T) {
	c := start(t, "", "--peers=1")
	owner := c.newUser(t, "--for", "owner")
	for _, story := range []struct {
		name string
		tell func(*testing.T, *cluster, user)
	}{
		{"later quota", laterQuota},
		{"new documents", newDocuments}, {"forms and versions", formsAndVersions},
		{"private uploads", privateUploads}, {"stored documents", storedDocuments},
		{"condition keys", conditionKeys}, {"proxies", ownProxies}, {"console", consoleObeys},
	} {
		t.Run(story.name, func(t *testing.T) { story.tell(t, c, owner) })
	}
}

// exchange sends a request without following redirects. It returns the status and the body.
func exchange(t *testing.T, r *http.Request) string {
	t.Helper()
	answer := must(http.DefaultTransport.RoundTrip(r))(t)
	defer answer.Body.Close()
	return fmt.Sprintf("%d %s", answer.StatusCode, must(io.ReadAll(answer.Body))(t))
}

// newRequest returns a request for a line such as "GET /path", with headers such as "Name: value".
func newRequest(t *testing.T, base, line, body string, headers ...string) *http.Request {
	method, path, _ := strings.Cut(line, " ")
	r := must(http.NewRequestWithContext(t.Context(), method, base+path, strings.NewReader(body)))(t)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	return r
}

// request sends an S3 request that no SDK would build. The zero user is anonymous.
func (c *cluster) request(t *testing.T, u user, line, body string, headers ...string) string {
	t.Helper()
	r := newRequest(t, c.Peers[0].S3, line, body, headers...)
	if u.key.ID == "" {
		return exchange(t, r)
	}
	const payload = "UNSIGNED-PAYLOAD"
	r.Header.Set("X-Amz-Content-Sha256", payload)
	if body != "" {
		sum := md5.Sum([]byte(body))
		r.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	key := aws.Credentials{AccessKeyID: u.key.ID, SecretAccessKey: u.key.Secret}
	testkit.Must(t, v4.NewSigner().SignHTTP(t.Context(), key, r, payload, "s3", region, time.Now()))
	return exchange(t, r)
}

// status checks the beginning of a response: "2" is any success.
func status(t *testing.T, what, got, want string) {
	t.Helper()
	if !strings.HasPrefix(got, want) {
		t.Errorf("%s: got %.300q, want status %s", what, got, want)
	}
}

// do is ask for a request that has to succeed.
func (c *cluster) do(t *testing.T, u user, line, body string, headers ...string) string {
	t.Helper()
	got := c.request(t, u, line, body, headers...)
	status(t, line, got, "2")
	return got
}

// form returns a form with a file, and its header.
func form(t *testing.T, fields map[string]string, filename string) (body, header string) {
	var text strings.Builder
	w := formdata.NewWriter(&text)
	for name, value := range fields {
		testkit.Must(t, w.WriteField(name, value))
	}
	must(io.WriteString(must(w.CreateFormFile("file", filename))(t), "content"))(t)
	testkit.Must(t, w.Close())
	return text.String(), "Content-Type: " + w.FormDataContentType()
}

// element returns the text of the first XML element with a name.
func element(document, name string) string {
	_, rest, _ := strings.Cut(document, "<"+name+">")
	text, _, _ := strings.Cut(rest, "<")
	return text
}
