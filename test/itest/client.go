package itest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net"
	"net/http"
	"net/textproto"
	"net/url"
	"strings"
	"testing"
	"time"
)

// Multiaddr returns an HTTP URL in the form that the stock command line clients need.
func Multiaddr(rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil {
		return rawURL
	}
	host, port, _ := net.SplitHostPort(u.Host)
	return "/ip4/" + host + "/tcp/" + port
}

// requestTimeout is longer than the timeouts of the peers themselves.
const requestTimeout = 2 * time.Minute

// newClient returns a client that keeps enough connections for many concurrent requests. It never
// retries a request that may have changed something.
func newClient() *http.Client {
	return &http.Client{Timeout: requestTimeout, Transport: &http.Transport{MaxIdleConnsPerHost: 64}}
}

// newClient returns a client without credentials that reaches the peer.
func (p *Peer) newClient() *http.Client {
	client := newClient()
	client.Transport.(*http.Transport).DialContext = p.dial
	return client
}

// Add adds and pins a file through the RPC API, and returns its CID. query may have `pin=false`.
func (p *Peer) Add(content []byte, query string) (string, error) {
	answer, err := p.Upload("add?"+query, content)
	if err != nil {
		return "", err
	}
	var added struct{ Hash string }
	err = json.Unmarshal(answer, &added)
	return added.Hash, err
}

// mustAdd is Add for a test that cannot go on without the file.
func (p *Peer) mustAdd(t testing.TB, content []byte, query string) string {
	t.Helper()
	cid, err := p.Add(content, query)
	if err != nil {
		t.Fatal(err)
	}
	return cid
}

// AddTree adds and pins a directory with files at the given paths, and returns its CID.
func (p *Peer) AddTree(tree map[string][]byte) (string, error) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for name, content := range tree {
		part, err := form.CreatePart(textproto.MIMEHeader{
			"Content-Disposition": {fmt.Sprintf("form-data; name=file; filename=%q", url.QueryEscape(name))},
			"Content-Type":        {"application/octet-stream"},
		})
		if err == nil {
			_, err = part.Write(content)
		}
		if err != nil {
			return "", err
		}
	}
	if err := form.Close(); err != nil {
		return "", err
	}
	answer, err := p.send(http.MethodPost,
		p.API+"/api/v0/add?cid-version=1&wrap-with-directory=true&quieter=true", &body,
		form.FormDataContentType())
	if err != nil {
		return "", err
	}
	_, rest, _ := strings.Cut(string(answer), `"Name":"","Hash":"`)
	cid, _, ok := strings.Cut(rest, `"`)
	if !ok {
		return "", fmt.Errorf("add a directory through %s: no CID in the answer %s", p.Name, answer)
	}
	return cid, nil
}

// PutBlock stores a raw block through the RPC API without pinning it, and returns its CID.
func (p *Peer) PutBlock(content []byte) (string, error) {
	answer, err := p.Upload("block/put", content)
	if err != nil {
		return "", err
	}
	var put struct{ Key string }
	err = json.Unmarshal(answer, &put)
	return put.Key, err
}

// mustPut is PutBlock for a test that cannot go on without the block.
func (p *Peer) mustPut(t testing.TB, content []byte) string {
	t.Helper()
	cid, err := p.PutBlock(content)
	if err != nil {
		t.Fatal(err)
	}
	return cid
}

// putDAG stores a node in DAG-JSON, and returns its CID. query may have `pin=true`.
func (p *Peer) putDAG(query, node string) (string, error) {
	answer, err := p.Upload("dag/put?"+query, []byte(node))
	if err != nil {
		return "", err
	}
	var put struct{ Cid map[string]string }
	err = json.Unmarshal(answer, &put)
	return put.Cid["/"], err
}

// Upload sends one file to a command of the RPC API, as `curl -F` does, and returns the response.
func (p *Peer) Upload(command string, content []byte) ([]byte, error) {
	body, contentType := FileForm(content)
	return p.send(http.MethodPost, p.API+"/api/v0/"+command, body, contentType)
}

// restAdd adds and pins a file through the REST API.
func (p *Peer) restAdd(query string, content []byte) error {
	body, contentType := FileForm(content)
	_, err := p.send(http.MethodPost, p.REST+"/add?"+query, body, contentType)
	return err
}

// FileForm returns a form with one file.
func FileForm(content []byte) (body *bytes.Buffer, contentType string) {
	body = new(bytes.Buffer) // writing to it never fails
	form := multipart.NewWriter(body)
	part, _ := form.CreateFormFile("file", "file")
	_, _ = part.Write(content)
	_ = form.Close()
	return body, form.FormDataContentType()
}

// RPC calls a command of the RPC API without a body, and returns its response. args are arguments
// or options of the form name=value.
func (p *Peer) RPC(command string, args ...string) (string, error) {
	body, _, err := p.callNode("", command, args...)
	return body, err
}

// NodeRPC is RPC for the peer's own node, without the rest of the cluster.
func (p *Peer) NodeRPC(command string, args ...string) (string, error) {
	body, _, err := p.callNode(p.ID, command, args...)
	return body, err
}

// peerHeader selects a peer in a request, and names the answering peer in a response.
const peerHeader = "X-Underlay-Peer"

// callNode calls a command on the node of another peer, selected by ID or name. It also returns the
// ID of the peer that answered.
func (p *Peer) callNode(node, command string, args ...string) (body, answeredBy string, err error) {
	query := make(url.Values)
	for _, arg := range args {
		key, value, ok := strings.Cut(arg, "=")
		if !ok {
			key, value = "arg", arg
		}
		query.Add(key, value)
	}
	req, err := http.NewRequest(http.MethodPost, p.API+"/api/v0/"+command+"?"+query.Encode(), nil)
	if err != nil {
		return "", "", err
	}
	if node != "" {
		req.Header.Set(peerHeader, node)
	}
	resp, err := p.http.Do(req)
	if err != nil {
		return "", "", err
	}
	answer, err := ReadResponse(resp)
	return string(answer), resp.Header.Get(peerHeader), err
}

// Fetch returns the response of the peer's gateway for a path.
func (p *Peer) Fetch(path string) ([]byte, error) { return p.Do(http.MethodGet, p.Gateway+path) }

// Do sends a request to the REST API, or to any other URL of the peer, and returns the response.
func (p *Peer) Do(method, url string) ([]byte, error) { return p.send(method, url, nil, "") }

// post sends a JSON body to the REST API, or to any other URL of the peer.
func (p *Peer) post(url, body string) ([]byte, error) {
	return p.send(http.MethodPost, url, strings.NewReader(body), "application/json")
}

// postFor is post for a test that cannot go on without the object in the response.
func (p *Peer) postFor(t testing.TB, url, body string, object any) {
	t.Helper()
	answer, err := p.post(url, body)
	if err == nil {
		err = json.Unmarshal(answer, object)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// get reads a JSON object of the REST API, or of any other URL of the peer.
func (p *Peer) get(url string, object any) error {
	answer, err := p.Do(http.MethodGet, url)
	if err != nil {
		return err
	}
	return json.Unmarshal(answer, object)
}

func (p *Peer) send(method, url string, body io.Reader, contentType string) ([]byte, error) {
	if strings.HasPrefix(url, "/") {
		url = p.REST + url
	}
	req, err := http.NewRequest(method, url, body)
	if err != nil {
		return nil, err
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	resp, err := p.http.Do(req)
	if err != nil {
		return nil, err
	}
	return ReadResponse(resp)
}

// StatusError is a response with an error status.
type StatusError struct {
	Code int
	Body string
}

// Error returns the status and the body.
func (e *StatusError) Error() string { return fmt.Sprintf("status %d: %s", e.Code, e.Body) }

// asStatus returns the status of a [StatusError].
func asStatus(err error) (int, bool) {
	status, ok := errors.AsType[*StatusError](err)
	if !ok {
		return 0, false
	}
	return status.Code, true
}

// isStatus reports whether err is a response with this error status.
func isStatus(err error, code int) bool {
	status, ok := asStatus(err)
	return ok && status == code
}

// ReadResponse returns the body of a successful response. Kubo reports an error after the first
// byte in the trailer, which counts as a failure.
func ReadResponse(resp *http.Response) ([]byte, error) {
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= 300 {
		err = &StatusError{resp.StatusCode, string(body)}
	}
	if late := resp.Trailer.Get("X-Stream-Error"); err == nil && late != "" {
		err = errors.New(late)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %.200s: %w", resp.Request.Method, resp.Request.URL, err)
	}
	return body, nil
}
