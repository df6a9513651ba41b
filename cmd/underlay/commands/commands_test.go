package commands

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/cli/clitest"
)

// command runs the command line against a server, and returns what it prints and its exit code.
func command(t *testing.T, h http.HandlerFunc, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	return clitest.Run(t, All(), h, args...)
}

// The status of an answer decides the exit code.
func TestExitCodes(t *testing.T) {
	for status, want := range map[int]int{
		400: 2, 401: 5, 403: 5, 404: 3, 409: 1, 410: 3, 413: 1, 429: 4, 500: 1, 502: 4, 503: 4,
		504: 4, 507: 1,
	} {
		_, stderr, code := command(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"code":%d,"message":"the reason"}`, status)
		}, "peers", "ls")
		if code != want || !strings.Contains(stderr, "the reason") {
			t.Errorf("status %d: exit code %d, %q, want %d", status, code, stderr, want)
		}
	}
}

// Errors tell a wrong port and a slow answer from a peer that is down.
func TestWrongPortAndSlowAnswer(t *testing.T) {
	if _, stderr, _ := command(t, http.NotFound, "peers", "ls"); !strings.Contains(stderr,
		"is not the API of a peer") {
		t.Errorf("another server: %q", stderr)
	}
	_, stderr, code := command(t, func(_ http.ResponseWriter, r *http.Request) {
		<-r.Context().Done()
	}, "peers", "ls", "--timeout=50ms")
	if code != cli.ExitUnreachable || !strings.Contains(stderr, "no answer from") {
		t.Errorf("a slow peer: exit code %d, %q", code, stderr)
	}
}

// The response of another server is reduced to one line, and its status decides the exit code.
func TestOtherServers(t *testing.T) {
	const page = "\r\nContent-Type: text/html\r\n\r\n<html>\n<title>A page</title>\n</html>\n"
	for _, c := range []struct {
		response, want string
		code           int
	}{
		{"HTTP/1.0 200 OK" + page, `"A page"`, 1},
		{"HTTP/1.0 401 Unauthorized" + page, "web server or proxy", 5},
		{"HTTP/1.0 502 Bad Gateway" + page, "web server or proxy", 4},
		{"HTTP/1.0 404 Not Found\r\n\r\n<?xml?>\n<a/>", `"404 Not Found"`, 3},
		{"\x13/multistream/1.0.0\n", "does not speak HTTP", 4},
	} {
		for _, line := range []string{"status", "health", "pin ls", "cat name", "pin rm bafkqaalb",
			"names ls", "token ls", "backup ls", "events"} {
			stdout, stderr, code := command(t, func(w http.ResponseWriter, _ *http.Request) {
				if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
					fmt.Fprint(conn, c.response)
					conn.Close()
				}
			}, strings.Fields(line)...)
			if code != c.code || strings.Count(stdout+stderr, "\n") != 1 ||
				!strings.Contains(stderr, c.want) {
				t.Errorf("%s, %q: exit code %d, %q, %q", line, c.response, code, stdout, stderr)
			}
		}
	}
}

// A truncated list is an error, with and without a trailer.
func TestTruncatedList(t *testing.T) {
	const pin = `{"cid":"bafkqab3jnzwgs3tfmq","name":"a","type":"pin"}` + "\n"
	stdout, stderr, code := command(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Trailer", "X-Stream-Error")
		fmt.Fprint(w, pin)
		w.Header().Set("X-Stream-Error", "the store is closed")
	}, "pin", "ls")
	if code != 1 || !strings.Contains(stdout, "bafkqab3jnzwgs3tfmq") ||
		!strings.Contains(stderr, "the store is closed") {
		t.Errorf("trailer: exit code %d, %q, %q", code, stdout, stderr)
	}
	for name, sent := range map[string]string{"between lines": pin, "within a line": pin + pin[:20]} {
		_, stderr, code = command(t, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, sent)
			_ = http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		}, "pin", "ls")
		if code != 4 || !strings.Contains(stderr, "cut off") {
			t.Errorf("connection %s: exit code %d, %q", name, code, stderr)
		}
	}
	long := strings.Repeat("x", 200<<10) // longer than any buffer
	stdout, _, code = command(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"cid":"bafkqab3jnzwgs3tfmq","name":"%s","type":"pin"}`+"\n"+pin, long)
	}, "pin", "ls")
	if code != 0 || !strings.Contains(stdout, long+" ") || !strings.Contains(stdout, "  a  ") {
		t.Errorf("a long line: exit code %d, %d bytes", code, len(stdout))
	}
}

// After a broken connection, events resume after the last one. Each is printed once.
func TestEventsResume(t *testing.T) {
	var queried []string
	stdout, stderr, code := command(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/events" {
			http.NotFound(w, r)
			return
		}
		queried = append(queried, r.URL.Query().Get("since"))
		n := len(queried)
		fmt.Fprintf(w, ": still here\n\nid: %[1]d\nevent: start\ndata: "+
			"{\"id\":\"%[1]d\",\"type\":\"start\"}\n\n", n)
		fmt.Fprintf(w, "id: %[1]d-1\nevent: pinned\ndata: "+
			"{\"id\":\"%[1]d-1\",\"type\":\"pinned\",\ndata: \"cid\":\"cid%[1]d\"}\n\n", n)
		fmt.Fprintf(w, "event: status\ndata: {\"type\":\"status\",\"cid\":\"cid%d\"}\n\n", n)
	}, "events", "--json", "--count=3")
	if got := strings.Join(queried, " "); got != " 1-1" {
		t.Errorf("asked since %q", got)
	}
	want := `{"id":"1","type":"start"}` + "\n" + `{"id":"1-1","type":"pinned","cid":"cid1"}` + "\n" +
		`{"type":"status","cid":"cid1"}` + "\n" + `{"id":"2-1","type":"pinned","cid":"cid2"}` + "\n"
	if code != 0 || stdout != want || !strings.Contains(stderr, "trying again") {
		t.Errorf("exit code %d, %q\n%swant\n%s", code, stderr, stdout, want)
	}
}

// People read the names of accounts, not their IDs.
func TestAccountsByName(t *testing.T) {
	answers := map[string]string{
		"/access/directory": `[{"id":"token 5f0c","name":"website"}]`,
		"/audit":            `{"id":"1","account":"token 5f0c","what":"key/gen"}` + "\n",
		"/events":           "event: pinned\ndata: {\"type\":\"pinned\",\"by\":\"token 5f0c\"}\n\n",
	}
	for _, args := range [][]string{{"audit"}, {"events", "--count=1"}} {
		stdout, stderr, _ := command(t, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, answers[r.URL.Path])
		}, args...)
		if !strings.Contains(stdout, "website") {
			t.Errorf("%s prints %q, %q", args[0], stdout, stderr)
		}
	}
}

// Credentials are sent in the right kind of header.
func TestCredentialsAreSent(t *testing.T) {
	for want, args := range map[string][]string{
		"":                   {"id"},
		"Bearer secret":      {"--token=secret", "id"},
		"Basic YW5uOnBhc3M=": {"--auth=ann:pass", "id"},
	} {
		_, _, code := command(t, func(w http.ResponseWriter, r *http.Request) {
			if got := r.Header.Get("Authorization"); got != want {
				t.Errorf("%v sends %q", args, got)
			}
			fmt.Fprint(w,
				`{"id":"12D3KooWDnV7ea57jTZNwqZbURL9cD1oPJLjU6E9fGP3knstknEK","addresses":[],"ipfs":{}}`)
		}, args...)
		if code != 0 {
			t.Errorf("%v: exit code %d", args, code)
		}
	}
}
