package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/test/testkit"
)

// stallRig is a peer that speaks HTTP/2. A client with an empty window blocks its first byte of
// output, where one of HTTP/1 would need megabytes from each route.
type stallRig struct {
	*daemon
	t      *testing.T
	client *http.Client
}

func newStallRig(t *testing.T, timeout time.Duration) *stallRig {
	issuer := httptest.NewTLSServer(nil) // for its certificate and its client
	t.Cleanup(issuer.Close)
	key, err := x509.MarshalPKCS8PrivateKey(issuer.TLS.Certificates[0].PrivateKey)
	testkit.Must(t, err)
	dir := testkit.TempTree(t, map[string][]byte{
		"key":  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		"cert": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: issuer.Certificate().Raw})})
	d := openDaemon(t, func(c *config.Config) {
		c.API.StallTimeout = timeout
		c.IPFS["Pubsub"] = map[string]any{"Enabled": true}
		c.API.TLSCert, c.API.TLSKey = filepath.Join(dir, "cert"), filepath.Join(dir, "key")
	})
	issuer.Client().Timeout = time.Minute
	return &stallRig{d, t, issuer.Client()}
}

const stallFormType = "multipart/form-data; boundary=edge"

func stallForm(content []byte) []byte {
	return fmt.Appendf(nil, "--edge\r\nContent-Disposition: form-data; name=\"file\"; "+
		"filename=\"f\"\r\n\r\n%s\r\n--edge--\r\n", content)
}

// run repeats a command until it succeeds, and returns its output.
func (r *stallRig) run(command string, form []byte) (output []byte) {
	r.t.Helper()
	testkit.Eventually(r.t, time.Minute, command, func() bool {
		contentType := stallFormType
		if form == nil {
			contentType = ""
		}
		resp, err := r.client.Post("https://"+r.conf.API.Listen+access.CommandPath+command,
			contentType, bytes.NewReader(form))
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		output, err = io.ReadAll(resp.Body)
		return err == nil && resp.StatusCode == http.StatusOK
	})
	return output
}

// add adds a new file of some hundred blocks.
func (r *stallRig) add(options string) (cid string) {
	var added struct{ Hash string }
	output := r.run("add?cid-version=1&chunker=size-64&"+options,
		stallForm(testkit.RandomBytes(32<<10)))
	testkit.Must(r.t, json.Unmarshal(output, &added))
	return added.Hash
}

// checkCollects checks that no request holds the collector, a generation or the files.
func (r *stallRig) checkCollects() {
	r.run("files/mkdir?arg=/folder&parents=true", nil)
	garbage := r.add("pin=false")
	leaf := regexp.MustCompile(`bafk\w+`).Find(r.run("refs?recursive=true&arg="+garbage, nil))
	testkit.Eventually(r.t, time.Minute, "new garbage is collected", func() bool {
		r.run("repo/gc", nil)
		return !bytes.Contains(r.run("refs/local", nil), leaf)
	})
}

// header returns the encoded header of a request.
func (r *stallRig) header(request string, body []byte) []byte {
	method, path, _ := strings.Cut(request, " ")
	fields := []string{":method", method, ":scheme", "https", ":authority", r.conf.API.Listen,
		":path", path}
	if body != nil {
		fields = append(fields, "content-type", stallFormType)
	}
	var head bytes.Buffer
	encoder := hpack.NewEncoder(&head)
	for pair := range slices.Chunk(fields, 2) {
		_ = encoder.WriteField(hpack.HeaderField{Name: pair[0], Value: pair[1]}) // into a buffer
	}
	return head.Bytes()
}

// stall sends a request, such as "GET /pins", and accepts no output. It returns the status, and a
// function that waits until the peer has ended the response. With resume, that function accepts the
// output, and fails if the peer has cut it off.
func (r *stallRig) stall(request string,
	body []byte) (status string, await func(resume bool) error) {
	trust := r.client.Transport.(*http.Transport).TLSClientConfig.RootCAs
	conn, err := tls.Dial("tcp", r.conf.API.Listen,
		&tls.Config{RootCAs: trust, NextProtos: []string{"h2"}})
	if err != nil {
		return "", func(bool) error { return err }
	}
	r.t.Cleanup(func() { _ = conn.Close() })
	frames := http2.NewFramer(conn, conn)
	frames.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	_, err = io.WriteString(conn, http2.ClientPreface)
	err = errors.Join(err, conn.SetDeadline(time.Now().Add(2*time.Minute)),
		frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize}),
		frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: r.header(request, body),
			EndHeaders: true, EndStream: body == nil}))
	if body != nil {
		err = errors.Join(err, frames.WriteData(1, true, body))
	}
	ended, cut := false, false
	readUntil := func(done func() bool) error {
		for err == nil && !ended && !done() {
			var frame http2.Frame
			frame, err = frames.ReadFrame()
			switch frame := frame.(type) {
			case *http2.MetaHeadersFrame:
				status, ended = frame.PseudoValue("status"), frame.StreamEnded()
			case *http2.DataFrame:
				ended = frame.StreamEnded()
			case *http2.RSTStreamFrame:
				ended, cut = true, true
			}
		}
		return err
	}
	_ = readUntil(func() bool { return status != "" }) // await returns the error
	return status, func(resume bool) error {
		if resume && !ended {
			// After an empty response, kubo has closed the connection. The reads report any other cause.
			_, _ = frames.WriteWindowUpdate(0, 1<<30), frames.WriteWindowUpdate(1, 1<<30)
		}
		if readUntil(func() bool { return false }) == nil && resume && cut {
			return errors.New("the response is cut off")
		}
		return err
	}
}

// streams returns the requests with long output, and their bodies.
func (r *stallRig) streams() map[string][]byte {
	cid := r.add("to-files=/file")
	file := stallForm([]byte("1"))
	all := map[string][]byte{
		"POST /api/v0/add": file, "POST /api/v0/block/put": file, "POST /api/v0/dag/put": file,
		"POST /api/v0/dag/import": stallForm(testkit.TextCAR("text")),
		"POST /add":               file, "POST /pins": fmt.Appendf(nil, `{"cid":%q}`, cid),
		"POST /ipfs/gc": nil, "POST /ipfs/verify": nil, "POST /pins/recover": nil,
		"POST /pins/rebalance": nil,
	}
	for command := range strings.FieldsSeq(`block/get?arg=CID block/rm?arg=CID cat?arg=CID
		dag/export?arg=CID dag/get?arg=CID dag/stat?arg=CID files/ls files/read?arg=/file get?arg=CID
		ls?stream=true&arg=CID pin/add?progress=true&arg=CID pin/ls?stream=true pin/verify?verbose=true
		refs?recursive=true&arg=CID refs/local repo/ls repo/gc repo/verify stats/bw?poll=true`) {
		all["POST "+access.CommandPath+strings.ReplaceAll(command, "CID", cid)] = nil
	}
	return all
}

// mayPause reports whether a request is a download or a listing.
func (r *stallRig) mayPause(request string) bool {
	if path, isGet := strings.CutPrefix(request, "GET "); isGet {
		row, _ := r.guard.Row(httptest.NewRequest(http.MethodGet, path, nil))
		return row.Needs != access.Public &&
			!regexp.MustCompile(`^/(events|debug|access)\b`).MatchString(path)
	}
	command, _, _ := strings.Cut(strings.TrimPrefix(request, "POST "+access.CommandPath), "?")
	return slices.Contains(strings.Fields(`block/get block/stat cat dag/export dag/get dag/resolve
		dag/stat files/ls files/read files/stat filestore/dups filestore/ls filestore/verify get ls
		object/data object/diff object/get object/links object/stat pin/ls pin/verify refs refs/local
		repo/gc repo/ls repo/stat resolve stats/repo`), command)
}

// A client that reads nothing is cut off, unless it downloads or lists. It then holds no lock.
// Beside the known streams, the test tries every GET route, and every command on content, pins or
// files, so new ones are covered.
func TestStalledReaders(t *testing.T) {
	r := newStallRig(t, time.Second)
	defer r.subscribe()()
	var stalling, all sync.WaitGroup
	defer all.Wait()
	checked := make(chan struct{})
	defer close(checked)
	// Too many handshakes at once can miss the server's deadlines for a new connection.
	connecting := make(chan struct{}, 8)
	try := func(request string, body []byte, want string) {
		stalling.Add(1)
		all.Go(func() {
			connecting <- struct{}{}
			status, await := r.stall(request, body)
			<-connecting
			if r.mayPause(request) {
				stalling.Done()
				<-checked
			} else {
				defer stalling.Done()
			}
			err := await(r.mayPause(request))
			// On an overloaded machine the timeout may come before the header.
			if err != nil || status != "" && !strings.HasPrefix(status, want) {
				t.Errorf("%s: status %s, %v", request, status, err)
			}
		})
	}
	for request, body := range r.streams() {
		try(request, body, "2")
	}
	for _, route := range r.routes() {
		request := regexp.MustCompile(`{[^}]*}`).ReplaceAllString(route.Pattern, "x")
		method, path, _ := strings.Cut(request, " ")
		row, _ := r.guard.Row(httptest.NewRequest(method, path, nil))
		if method == http.MethodGet || strings.HasPrefix(path, access.CommandPath) &&
			slices.Contains([]string{"content", "pins", "files"}, row.On) {
			try(request, nil, "")
		}
	}
	stalling.Wait()
	r.checkCollects()
}

// subscribe opens two quiet subscriptions. The returned function publishes a message, which must
// reach the client that reads, and end the other one.
func (r *stallRig) subscribe() (publish func()) {
	const topic = "?arg=udG9waWM"
	r.run("files/ls", nil) // waits until the peer is ready
	_, await := r.stall("POST /api/v0/pubsub/sub"+topic, nil)
	resp, err := r.client.Post("https://"+r.conf.API.Listen+"/api/v0/pubsub/sub"+topic, "", nil)
	testkit.Must(r.t, err)
	return func() {
		defer resp.Body.Close()
		r.run("pubsub/pub"+topic, stallForm([]byte("news")))
		var message struct{ Data string }
		err := errors.Join(json.NewDecoder(resp.Body).Decode(&message), await(false))
		if err != nil || message.Data != "ubmV3cw" {
			r.t.Errorf("the subscription got %q: %v", message.Data, err)
		}
	}
}

// A collection does not wait for its client even before the timeout.
func TestCollectionDoesNotWaitForItsClient(t *testing.T) {
	r := newStallRig(t, time.Hour)
	r.add("pin=false")
	if status, _ := r.stall("POST /api/v0/repo/gc?peer="+r.peer.ID().String(), nil); status != "200" {
		t.Fatalf("status %q", status)
	}
	r.checkCollects()
}
