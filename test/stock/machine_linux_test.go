package stock

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// This file has the requests to the machines of an imitation.

// request returns the body of a successful response. The files, by their paths, become a form.
func (m *machine) request(method, path string, files map[string]string) ([]byte, error) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		part, _ := form.CreateFormFile("file", url.QueryEscape(name)) // a buffer never fails
		_, _ = io.WriteString(part, files[name])
	}
	req, err := http.NewRequest(method, m.api+path, nil)
	if files != nil && form.Close() == nil {
		req, err = http.NewRequest(method, m.api+path, &body)
		req.Header.Set("Content-Type", form.FormDataContentType())
	}
	if err != nil {
		return nil, err
	}
	return m.send(req)
}

// send returns the body of a successful response.
func (m *machine) send(req *http.Request) ([]byte, error) {
	resp, err := m.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= 300 || resp.Trailer.Get("X-Stream-Error") != "" {
		err = fmt.Errorf("%s on %s: %s: %s %v", req.URL, m.name, resp.Status, answer, resp.Trailer)
	}
	return answer, err
}

func (m *machine) rpc(command string) ([]byte, error) {
	return m.request(http.MethodPost, "/api/v0/"+command, nil)
}

// post returns one field of each object in the response to a request, which must succeed.
func (m *machine) post(path string, files map[string]string, field string) []string {
	m.t.Helper()
	answer, err := m.request(http.MethodPost, path, files)
	testkit.Must(m.t, err)
	return fields(answer, field)
}

// fields returns the values of a field in JSON, at any depth and in their order.
func fields(answer []byte, name string) (values []string) {
	for _, after := range bytes.Split(answer, []byte(`"`+name+`":`))[1:] {
		var value string
		if json.NewDecoder(bytes.NewReader(after)).Decode(&value) == nil {
			values = append(values, value)
		}
	}
	return values
}

// newFolder returns a folder with some random files.
func newFolder(files int) map[string]string {
	folder := make(map[string]string)
	for i := range files {
		folder[fmt.Sprint("folder/", i)] = rand.Text()
	}
	return folder
}

func newFile() map[string]string { return map[string]string{"file": rand.Text()} }

// add returns the CIDs of some files and their folders. The root is the last.
func (m *machine) add(options string, files map[string]string) []string {
	m.t.Helper()
	return m.post("/api/v0/add?cid-version=1&"+options, files, "Hash")
}

func (m *machine) await(ok func() error) {
	m.t.Helper()
	itest.Eventually(m.t, waitTimeout, func() error {
		testkit.Must(m.t, m.run.Check())
		return ok()
	})
}

// id waits for the node, and returns its ID.
func (m *machine) id() (id string) {
	m.t.Helper()
	m.await(func() error {
		command := "id"
		if strings.HasPrefix(m.name, "peer") {
			command += "?peer=" + m.name
		}
		answer, err := m.rpc(command)
		if err == nil {
			id = fields(answer, "ID")[0]
		}
		return err
	})
	return id
}

func (m *machine) awaitReady() {
	m.t.Helper()
	m.await(func() error { _, err := m.request(http.MethodGet, "/readyz", nil); return err })
}

// awaitNodes waits until the node has some nodes in its table of the DHT.
func (m *machine) awaitNodes(n int) {
	m.t.Helper()
	m.await(func() error {
		answer, err := m.rpc("stats/dht?arg=wan")
		if known := len(fields(answer, "ID")); err == nil && known < n {
			err = fmt.Errorf("%s knows %d nodes, want %d", m.name, known, n)
		}
		return err
	})
}

// underlay runs a command on a peer, and returns all its output.
func (m *machine) underlay(args ...string) (string, error) {
	cmd := exec.Command("nsenter", append([]string{"--net=" + m.namespace(), itest.Underlay(m.t),
		"--api", m.api}, args...)...)
	cmd.Env = m.env
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (m *machine) must(args ...string) string {
	m.t.Helper()
	out, err := m.underlay(args...)
	if err != nil {
		m.t.Fatalf("underlay %v: %v: %s", args, err, out)
	}
	return out
}

// says waits until the output of a command has a text.
func (m *machine) says(want string, args ...string) {
	m.t.Helper()
	m.await(func() error {
		if out, _ := m.underlay(args...); !strings.Contains(out, want) {
			return fmt.Errorf("underlay %v: got %s, want %q", args, out, want)
		}
		return nil
	})
}

// shows waits until a page of the API has a text.
func (m *machine) shows(want, path string) {
	m.t.Helper()
	m.await(func() error {
		page, err := m.request(http.MethodGet, path, nil)
		if err == nil && !bytes.Contains(page, []byte(want)) {
			err = fmt.Errorf("%s on %s lacks %q", path, m.name, want)
		}
		return err
	})
}

// awaitJoined waits until the peer is connected to outside nodes.
func (m *machine) awaitJoined() {
	m.t.Helper()
	m.await(func() error {
		metrics, err := m.request(http.MethodGet, "/metrics", nil)
		if err == nil && bytes.Contains(metrics, []byte("\nunderlay_public_nodes 0\n")) {
			err = errors.New(m.name + " is not in the public network")
		}
		return err
	})
}

// providers returns the nodes that provide a CID, according to a server of the DHT. In so small a
// network it has all records itself, so its search need not wait for dead nodes.
func (im *imitation) providers(cid string) []string {
	answer, _ := im.servers[1].rpc("routing/findprovs?timeout=300ms&arg=" + cid) // it may time out
	var found []string
	for line := range bytes.Lines(answer) {
		if bytes.Contains(line, []byte(`"Type":4`)) {
			found = append(found, fields(line, "ID")...)
		}
	}
	slices.Sort(found)
	return slices.Compact(slices.DeleteFunc(found, func(id string) bool { return id == "" }))
}

// hangUp closes all connections of the node.
func (m *machine) hangUp() {
	peers, _ := m.rpc("swarm/peers")
	for _, id := range fields(peers, "Peer") {
		_, _ = m.rpc("swarm/disconnect?arg=/p2p/" + id) // it may have two connections
	}
}

// fetches waits until a stranger gets a block without the help of earlier connections.
func (m *machine) fetches(cid string) {
	m.t.Helper()
	m.await(func() error {
		m.hangUp()
		_, err := m.rpc("block/stat?timeout=10s&arg=" + cid)
		return err
	})
}

// resolves waits until the node finds that a name leads to a CID.
func (m *machine) resolves(name, cid string) {
	m.t.Helper()
	m.await(func() error {
		answer, err := m.rpc("name/resolve?nocache=true&timeout=10s&arg=" + name)
		if err == nil && !bytes.Contains(answer, []byte(cid)) {
			err = fmt.Errorf("%s leads to %s, want %s", name, answer, cid)
		}
		return err
	})
}
