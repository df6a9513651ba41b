package relaytest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// BenchmarkThroughput shows the rate of one delayed connection, which bounds every measurement
// through a relay.
func BenchmarkThroughput(b *testing.B) {
	content := make([]byte, 512<<20)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(content) // the client reports a failure
	}))
	defer server.Close()
	var relay Relay
	relay.SetRoundTrip(50 * time.Millisecond)
	url := "http://" + relay.Forward(b, server.Listener.Addr().String())
	b.SetBytes(int64(len(content)))
	for b.Loop() {
		resp, err := server.Client().Get(url)
		if err != nil {
			b.Fatal(err)
		}
		_, err = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
		if err != nil {
			b.Fatal(err)
		}
	}
}
