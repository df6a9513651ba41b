package itest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// lateFailure is a request that fails after its response has begun.
type lateFailure struct {
	request string   // the method, and the path with $NAME for a CID of brokenContent
	files   []string // are uploaded
	says    string   // a part of the error
	// held means that a client behind a proxy gets no output, and thus a status with the error.
	held bool
}

// lateFailures has the streaming commands and routes that a request can make fail on a healthy
// cluster. TestRESTStreamsBehindAProxy in proxy/rest has the routes that need a failing store.
func lateFailures() []lateFailure {
	const rpc, missing, absent = "POST /api/v0/", "failed to fetch", "could not find"
	large := strings.Repeat("x", 200) // for an identity hash
	return []lateFailure{
		{request: rpc + "cat?offline=true&arg=$CUT", says: missing},
		{request: rpc + "cat?offline=true&arg=$HEADLESS", says: missing, held: true},
		{request: rpc + "get?offline=true&arg=$CUT", says: missing},
		{request: rpc + "get?offline=true&compress=true&arg=$CUT", says: missing},
		{request: rpc + "dag/export?offline=true&arg=$CUT", says: absent},
		{request: rpc + "dag/stat?offline=true&arg=$CUT", says: absent},
		{request: rpc + "ls?offline=true&stream=true&arg=$FOLDER&arg=$ABSENT", says: absent},
		{request: rpc + "pin/ls?stream=true&arg=$FOLDER&arg=$CUT", says: "not pinned", held: true},
		{request: rpc + "pin/add?progress=true&timeout=700ms&arg=$CUT", says: "deadline"},
		{request: rpc + "files/rm?arg=/never-written", says: "can't remove", held: true},
		{request: rpc + "ping?arg=$STRANGER", says: "lookup failed", held: true},
		{request: rpc + "routing/findpeer?arg=$STRANGER", says: "not found", held: true},
		{request: rpc + "stats/bw?poll=true&timeout=50ms", says: "deadline"},
		{request: rpc + "stats/dht?arg=lan&arg=other", says: "unknown dht", held: true},
		{request: rpc + "swarm/peering/rm?arg=$STRANGER&arg=other", says: "peer ID", held: true},
		{rpc + "add?hash=identity&pin=false", []string{"a", large}, "too large", true},
		{rpc + "add?to-files=/never-made/", []string{"a"}, "does not exist", true},
		{rpc + "block/put?mhtype=identity", []string{"a", large}, "too large", true},
		{rpc + "dag/put", []string{"1", "no JSON"}, "", true},
		{"POST /add?hash=identity&cid-version=1&no-pin=true", []string{"a", large}, "too large", true},
		{request: "GET /ipfs/$FOLDER?format=car"},
		{request: "GET /ipfs/$FOLDER?format=tar"},
	}
}

// brokenContent stores the content for lateFailures on a peer, and returns the CIDs by name.
func brokenContent(t *testing.T, c *Cluster, p *Peer) map[string]string {
	seed := testkit.Seed(t)
	names := map[string]string{"STRANGER": "12D3KooWGzxzKZYveHXtpG6AsrUJBcWxHBFS2HsEoGTxrMLvKXtf"}
	for name, leaf := range map[string]int{"HEADLESS": 0, "CUT": 39} {
		names[name] = p.mustAdd(t, testkit.Noise(seed+uint64(leaf), 40<<10),
			"pin=false&cid-version=1&chunker=size-1024")
		refs, err := p.RPC("refs", names[name], "encoding=text")
		c.must(nil, err)
		names["ABSENT"] = strings.Fields(refs)[leaf]
		c.must(p.RPC("block/rm", names["ABSENT"]))
	}
	// The gateway has sent a part of an archive when it reaches the denied file.
	denied := testkit.Noise(seed+1, 100)
	folder, err := p.AddTree(map[string][]byte{"a": testkit.Noise(seed+2, 300<<10), "b": denied})
	c.must(nil, err)
	names["FOLDER"] = folder
	u, file := c.shell(), testkit.BlockCID(string(denied))
	u.must("deny", "add", file)
	t.Cleanup(func() { u.must("deny", "rm", file) })
	return names
}

// clientRoute is a way from a client to the peer that has the content.
type clientRoute struct {
	name         string
	api, gateway string
	peer         string // is named in the request, which the first peer then forwards
	direct       bool
}

// waysTo returns the ways to a peer, some of which lead through another one.
func waysTo(t *testing.T, p, other *Peer) []clientRoute {
	var config, listen string
	nginx := func(lines, origin string) string {
		listen = freeAddress(t)
		config += fmt.Sprintf("server { listen %s; %s\nlocation / { proxy_pass %s; } }\n", listen, lines,
			origin)
		return "http://" + listen
	}
	shipped, forwarding := nginxBefore(t, p), nginxBefore(t, other)
	const onlyHost = "proxy_http_version 1.1; proxy_set_header Host $http_host;"
	const plain = "proxy_http_version 1.0;" // the default of most versions
	ways := []clientRoute{
		{"direct", p.API, p.Gateway, "", true},
		{"direct by name", strings.Replace(p.API, "127.0.0.1", "localhost", 1), p.Gateway, "", true},
		{"direct and forwarded", other.API, other.Gateway, p.ID, true},
		{"the shipped nginx", shipped.API, shipped.Gateway, "", false},
		{"the shipped nginx and forwarded", forwarding.API, other.Gateway, p.ID, false},
		{"nginx with only Host", nginx(onlyHost, p.API), nginx(onlyHost, p.Gateway), "", false},
		{"plain nginx", nginx(plain, p.API), nginx(plain, p.Gateway), "", false},
		{"plain nginx and forwarded", nginx(plain, other.API), other.Gateway, p.ID, false},
	}
	startNginx(t, t.TempDir(), listen, config)
	return ways
}

// Every client sees a failure that follows a part of the output. Direct clients get its message.
func testLateFailures(t *testing.T, c *Cluster) {
	p := c.Leader() // the others forward changes of the files to it
	names, ways := brokenContent(t, c, p), waysTo(t, p, c.Others(p)[0])
	ways = append(ways, clientRoute{"the endpoint", c.Endpoint.API, c.Endpoint.Gateway, p.ID, false})
	for _, f := range lateFailures() {
		var asking sync.WaitGroup
		for _, w := range ways {
			asking.Go(func() {
				if err := f.check(p.http, w, names); err != nil {
					t.Errorf("%s, %s: %v", f.request, w.name, err)
				}
			})
		}
		asking.Wait()
	}
	for _, w := range ways {
		if w.name == "direct" || w.name == "the shipped nginx" || w.name == "the endpoint" {
			expectProgramsToFail(t, c, w, names["CUT"])
		}
	}
	if !regexp.MustCompile(`response aborted.*/api/v0/cat.*failed to fetch`).MatchString(p.log(t)) {
		t.Error("the log does not explain the aborted cat")
	}
}

// build returns the request for a way, or nil if it cannot take that way.
func (f lateFailure) build(w clientRoute, names map[string]string) (*http.Request, error) {
	line := os.Expand(f.request, func(name string) string { return names[name] })
	method, path, _ := strings.Cut(line, " ")
	if w.peer != "" && !strings.HasPrefix(path, "/api/v0/") {
		return nil, nil
	}
	base := w.api
	if strings.HasPrefix(path, "/ipfs/") {
		base = w.gateway
	}
	req, err := http.NewRequest(method, base+path, nil)
	if err != nil {
		return nil, err
	}
	if w.peer != "" {
		req.Header.Set(peerHeader, w.peer)
	}
	if f.files != nil {
		body := new(bytes.Buffer) // writing to it never fails
		form := multipart.NewWriter(body)
		for i, content := range f.files {
			part, _ := form.CreateFormFile("file", fmt.Sprint("file", i))
			_, _ = io.WriteString(part, content)
		}
		_ = form.Close()
		req.Header.Set("Content-Type", form.FormDataContentType())
		req.Body = io.NopCloser(body) // of unknown length, as the stock clients send it
	}
	return req, nil
}

// check sends the request, and returns an error unless the client sees its failure.
func (f lateFailure) check(client *http.Client, w clientRoute, names map[string]string) error {
	req, err := f.build(w, names)
	if req == nil {
		return err
	}
	needsMessage := (w.direct || f.held) && !strings.HasPrefix(req.URL.Path, "/ipfs/")
	resp, err := client.Do(req)
	if errors.Is(err, io.EOF) && !needsMessage { // nginx had not passed on the header yet
		return nil
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, aborted := io.ReadAll(resp.Body)
	message := resp.Trailer.Get("X-Stream-Error")
	if resp.StatusCode >= http.StatusBadRequest {
		message = string(body)
	}
	switch {
	case aborted == nil && message == "":
		return fmt.Errorf("status %d and %d bytes look like a success", resp.StatusCode, len(body))
	case needsMessage && (aborted != nil || !strings.Contains(message, f.says)):
		return fmt.Errorf("status %d, message %q, body ends with %v; want %q", resp.StatusCode, message,
			aborted, f.says)
	}
	return nil
}

// expectProgramsToFail checks the exit codes of the stock client and of our own.
func expectProgramsToFail(t *testing.T, c *Cluster, w clientRoute, cut string) {
	u := c.shell()
	testkit.WriteTree(t, u.dir, map[string]string{"tree/a": "a", "tree/b": strings.Repeat("b", 200)})
	for _, args := range [][]string{
		{"cat", "--offline", cut}, {"get", "--offline", cut}, {"dag", "export", "--offline", cut},
		{"add", "-r", "-Q", "--hash=identity", "tree"},
	} {
		cmd := exec.Command(Kubo(t), append([]string{"--api", Multiaddr(w.api)}, args...)...)
		cmd.Dir, cmd.Env = u.dir, u.env
		if _, err := cmd.Output(); !errors.As(err, new(*exec.ExitError)) {
			t.Errorf("ipfs %v, %s: %v", args, w.name, cmp.Or(err, errors.New("exit code 0")))
		}
	}
	u.expect(1, "too large", "--api", w.api, "add", "-q", "--hash=identity", "tree")
}

// A balancer may stop forwarding a request when its response begins. Every line gets its result.
func testLongBulkThroughBalancer(t *testing.T, c *Cluster) {
	const lines = 2000
	line := "{}" + strings.Repeat(" ", 4000) + "\n" // invalid, so that nothing is committed
	b := c.Balance()
	answer, err := b.post("/pins", strings.Repeat(line, lines))
	if got := bytes.Count(answer, []byte("\n")); err != nil || got != lines {
		t.Errorf("%d of %d results: %v", got, lines, err)
	}
}
