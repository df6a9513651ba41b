package limits

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
)

// timedUpload is an upload of ten bytes.
type timedUpload struct {
	pause time.Duration // of the client, before each byte
	work  time.Duration // of the handler, before and after it reads the body
	want  string
}

func (u timedUpload) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	syncs.Sleep(r.Context(), u.work)
	n, err := io.Copy(io.Discard, r.Body)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		fmt.Fprint(w, "stalled")
	} else if syncs.Sleep(r.Context(), u.work) {
		fmt.Fprint(w, n, " bytes")
	}
}

// send returns the body of the response.
func (u timedUpload) send(t *testing.T, http2 bool) string {
	defer syncs.Sleep(t.Context(), time.Second) // net/http lingers after an unread body
	listener, protocols := testkit.NewPipes(), new(http.Protocols)
	protocols.SetHTTP1(!http2)
	protocols.SetUnencryptedHTTP2(http2)
	server := &http.Server{Handler: unlimited().Clients(Uploads(u)), Protocols: protocols,
		WriteTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }() // ends with Close
	defer server.Close()
	body, client := io.Pipe()
	defer body.Close()
	go func() {
		defer client.Close()
		for i := 0; i < 10 && syncs.Sleep(t.Context(), u.pause); i++ {
			_, _ = client.Write([]byte{0}) // the response shows a failure
		}
	}()
	transport := listener.Transport()
	transport.Protocols = protocols
	defer transport.CloseIdleConnections()
	req := httptest.NewRequestWithContext(t.Context(), "POST", "http://gateway.test/", body)
	req.RequestURI = ""
	res, err := transport.RoundTrip(req)
	testkit.Must(t, err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	testkit.Must(t, err)
	return string(text)
}

func TestOnlyAStallEndsAnUpload(t *testing.T) {
	for name, u := range map[string]timedUpload{
		"a slow client":    {pause: maxUploadPause - time.Second, want: "10 bytes"},
		"a slow handler":   {work: 5 * maxUploadPause, want: "10 bytes"},
		"a stalled client": {pause: maxUploadPause + time.Second, want: "stalled"},
	} {
		for _, http2 := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				if got := u.send(t, http2); got != u.want {
					t.Errorf("%s, HTTP/2 %t: got %q, want %q", name, http2, got, u.want)
				}
			})
		}
	}
}
