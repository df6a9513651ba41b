package httpserver

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// A response in HTTP/1.0 ends with its connection, so only a reset shows that it is incomplete.
func TestUnfinishedResponseInHTTP10IsAnError(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	for _, c := range []struct {
		name, end string
		tls       *tls.Config
	}{
		{"complete", "return", nil}, {"complete with TLS", "return", certified.TLS},
		{"aborted", "abort", nil}, {"aborted with TLS", "abort", certified.TLS},
		{"server closed", "close", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			begun := make(chan struct{})
			s := serveOn(t, listenLoopback(t), Options{TLS: c.tls,
				Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					_, _ = io.WriteString(w, "a part")
					_ = http.NewResponseController(w).Flush()
					<-begun
					switch c.end {
					case "abort":
						panic(http.ErrAbortHandler)
					case "close":
						<-r.Context().Done()
					}
				})})
			client := dial(t, s.addr)
			if c.tls != nil {
				client = newClient(tls.Client(client.Conn, &tls.Config{InsecureSkipVerify: true}))
			}
			_, _ = io.WriteString(client, "GET / HTTP/1.0\r\n\r\n") // the read fails too
			resp, err := http.ReadResponse(client.in, nil)
			close(begun)
			if err != nil {
				t.Fatal(err)
			}
			if c.end == "close" {
				_ = s.Close() // the cleanup checks it
			}
			if body, err := io.ReadAll(resp.Body); (err == nil) != (c.end == "return") {
				t.Errorf("the body %q ends with the error %v", body, err)
			}
		})
	}
}
