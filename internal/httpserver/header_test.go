package httpserver

import (
	"io"
	"maps"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"testing"
)

// Clients get the same answers as from net/http alone, also one after the other on a connection.
func TestGatheredHeader(t *testing.T) {
	for _, size := range []int{0, 4 << 10, gatherLimit, 64 << 10} {
		body := strings.Repeat("x", size)
		more := http.Header{"Etag": {`"new"`}, "X-Ipfs-Path": {"/a\r\nSet-Cookie: b"},
			"Bad Name": {"x"}, "X-Own": {"y"},
			"X-Ipfs-Roots": {strings.Repeat("r", size+1)}, "Content-Length": {strconv.Itoa(size)}}
		s := serve(t, listenLoopback(t), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			h := w.Header()
			h["Etag"], h["Vary"], h["Accept-Ranges"] = []string{`"old"`}, []string{"a", "b"}, []string{"c"}
			if h["Date"] = nil; r.URL.Path == "/plain" {
				maps.Copy(h, more)
			} else {
				GatherHeader(r, h, more)
			}
			_, _ = io.WriteString(w, body)
		}), testTimeout)
		client := &http.Client{Transport: &http.Transport{}}
		var want http.Header
		for _, path := range []string{"/plain", "/gathered", "/gathered", "/plain"} {
			resp, err := client.Get("http://" + s.addr + path)
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(resp.Body)
			resp.Body.Close()
			if want == nil {
				want = resp.Header
			}
			if err != nil || string(got) != body || !reflect.DeepEqual(resp.Header, want) {
				t.Errorf("%s: %d of %d bytes, %v, header %.80q", path, len(got), size, err, resp.Header)
			}
		}
		client.CloseIdleConnections()
	}
}
