package httpserver

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// A client that reads the response only after it has sent everything gets the refusal. One that
// reads earlier gets the whole response at once.
func TestRefusalOfLargeRequest(t *testing.T) {
	const size = 32 << 20
	refuse := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/part" {
			_, _ = io.ReadFull(r.Body, make([]byte, 1000))
		}
		if r.URL.Path == "/limit" {
			_, _ = io.ReadAll(http.MaxBytesReader(w, r.Body, 1000))
		}
		_ = r.Body.Close()
		http.Error(w, "too large", http.StatusRequestEntityTooLarge)
	}
	s := serveOn(t, listenLoopback(t), Options{Handler: http.HandlerFunc(refuse)})
	for _, path := range []string{"/", "/part", "/limit", "/close"} {
		conn, err := net.Dial("tcp", s.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
		header := ""
		if path == "/close" {
			header = "Connection: close\r\n"
		}
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: a\r\n%sContent-Length: %d\r\n\r\n", path,
			header, size)
		in := bufio.NewReader(conn)
		if path == "/part" {
			if _, err := io.CopyN(conn, strings.NewReader(strings.Repeat("x", 1<<20)), 1<<20); err != nil {
				t.Fatal(err)
			}
			resp, err := http.ReadResponse(in, nil)
			if err == nil {
				_, err = io.ReadAll(resp.Body)
			}
			if err == nil { // the server still reads, so the response has not waited for discardIdleTimeout
				_, err = conn.Write(make([]byte, size-1<<20))
			}
			if err != nil {
				t.Errorf("%s: %v", path, err)
			}
			continue
		}
		if _, err := io.Copy(conn, strings.NewReader(strings.Repeat("x", size))); err != nil {
			t.Errorf("%s: send: %v", path, err)
		}
		resp, err := http.ReadResponse(in, nil)
		if err != nil {
			t.Errorf("%s: %v", path, err)
			continue
		}
		why, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != http.StatusRequestEntityTooLarge ||
			string(why) != "too large\n" {
			t.Errorf("%s: %s %q, %v", path, resp.Status, why, err)
		}
	}
}

// A client that waits for permission to send gets the refusal. The server does not wait for its
// body.
func TestRefusalBeforePermission(t *testing.T) {
	s := serveOn(t, listenLoopback(t), Options{Handler: http.HandlerFunc(
		func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })})
	conn, err := net.Dial("tcp", s.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
	fmt.Fprint(conn, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9999999\r\n"+
		"Expect: 100-continue\r\n\r\n")
	answer, err := io.ReadAll(conn) // until the server closes it
	if err != nil || !strings.HasPrefix(string(answer), "HTTP/1.1 403") {
		t.Errorf("%q, %v", answer, err)
	}
}
