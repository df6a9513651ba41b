package upload

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// A client that sends its whole request before it reads gets the whole response.
func TestRelayToClientThatReadsLate(t *testing.T) {
	const size = 32 << 20 // more than the sockets buffer
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		relay := NewRelay(w)
		defer relay.Close()
		for err := error(nil); err != io.EOF; relay.Flush() {
			if _, err = io.CopyN(relay, r.Body, 32<<10); err != nil && err != io.EOF {
				t.Error(err)
				return
			}
		}
	}))
	defer s.Close()
	conn, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	content := bytes.Repeat([]byte("0123456789abcdef"), size/16)
	request, err := http.NewRequest(http.MethodPost, s.URL, io.NopCloser(bytes.NewReader(content)))
	if err != nil {
		t.Fatal(err)
	}
	if err := request.Write(conn); err != nil {
		t.Fatal(err)
	}
	answer, err := io.ReadAll(conn)
	if err != nil || bytes.Count(answer, []byte("0123456789abcdef")) < size/16*9/10 {
		t.Errorf("%d bytes of answer to %d, %v", len(answer), size, err)
	}
}

// HTTP/2 reads the header at each write, so a trailer may enter it only after the last one.
func TestRelayHoldsTrailersBack(t *testing.T) {
	w := httptest.NewRecorder()
	relay := NewRelay(w)
	relay.Header().Set("Trailer", "Late")
	relay.Flush()
	relay.Header().Set("Late", "error")
	if w.Header().Get("Late") != "" || relay.Header().Get("Late") != "error" {
		t.Errorf("during the response, the server has %v and the handler %v", w.Header(), relay.Header())
	}
	relay.Close()
	if got := w.Result().Trailer; got.Get("Late") != "error" {
		t.Errorf("the trailers are %v", got)
	}
}

// Only the response to a direct client that sends a stream begins early. A proxy that buffers a
// request sends its length.
func TestStreams(t *testing.T) {
	for _, c := range []struct {
		query  string
		length int64
		want   bool
	}{{"", 0, true}, {"", -1, true}, {"progress=true", -1, true}, {"", 5, false},
		{"progress=true", 5, false}} {
		got := make(chan bool, 1)
		s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			got <- CanStream(r)
		}))
		request, err := http.NewRequest(http.MethodPost, s.URL+"?"+c.query, strings.NewReader("hello"))
		if err != nil {
			t.Fatal(err)
		}
		if request.ContentLength = c.length; c.length == 0 {
			request.Body = http.NoBody
		}
		resp, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if got := <-got; got != c.want {
			t.Errorf("%q with a body of length %d: %t, want %t", c.query, c.length, got, c.want)
		}
		s.Close()
	}
}
