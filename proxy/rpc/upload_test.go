package rpc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
)

// send starts an add that the test feeds file by file.
func (r *rpcRig) send(query string, header ...string) *proxytest.Upload {
	r.t.Helper()
	return proxytest.StartUpload(r.t, r.URL+"/api/v0/add?"+query, header...)
}

// A client like kubo's, which reads while it sends, gets a line for each stored file.
func TestDirectClientSeesFilesWhileItSends(t *testing.T) {
	r := newRPCRig(t)
	s := r.send("")
	s.File("one", "first file")
	s.File("two", "second file")
	if line := s.Line(); !strings.Contains(line, `"Name":"one"`) {
		t.Errorf("the first line is %s", line)
	}
	testkit.Await(t, "the first file is pinned", func() bool { return len(r.pinset.all()) == 1 })
	s.File("three", "third file") // which the client may send only when it has seen the first
	if line := s.Line(); !strings.Contains(line, `"Name":"two"`) {
		t.Errorf("the second line is %s", line)
	}
	if got := s.End(); got.StatusCode != http.StatusOK || strings.Count(got.Text, "\n") != 3 ||
		got.Trailer.Get(fault.StreamError) != "" {
		t.Errorf("answer %d, %s, trailer %v", got.StatusCode, got.Text, got.Trailer)
	}
}

// A proxy may stop forwarding an upload when it sees a part of the response.
func TestNothingComesBackDuringAnUploadThroughAProxy(t *testing.T) {
	t.Parallel()
	for name, header := range map[string][]string{
		"another host": {"Host", "api.example.org"}, "forwarded": {"X-Forwarded-For", "192.0.2.1"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRPCRig(t)
			if header[0] == "Host" {
				r.rewriteHost(header[1])
			}
			s := r.send("progress=true", header...)
			for i := range 30 { // more than the sockets buffer
				s.File(fmt.Sprint(i), strings.Repeat("x", 100_000+i))
			}
			select {
			case line := <-s.Lines:
				t.Errorf("output before the end of the upload: %s", line)
			default:
			}
			got := s.End()
			if got.StatusCode != http.StatusOK || strings.Count(got.Text, `"Hash"`) != 30 ||
				strings.Count(got.Text, `"Bytes"`) < 30 {
				t.Errorf("answer %d of %d bytes", got.StatusCode, len(got.Text))
			}
			if len(r.pinset.all()) != 30 {
				t.Errorf("%d pins", len(r.pinset.all()))
			}
		})
	}
}

// rewriteHost puts a proxy in front of the peer that changes the header Host.
func (r *rpcRig) rewriteHost(host string) {
	r.t.Helper()
	target, err := url.Parse(r.URL)
	if err != nil {
		r.t.Fatal(err)
	}
	front := httptest.NewServer(&httputil.ReverseProxy{
		FlushInterval: -1, // at once
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(target)
			p.Out.Host = host
		},
	})
	r.t.Cleanup(front.Close)
	r.URL = front.URL
}

// An add whose client disconnects in the middle of a file does not pin that file.
func TestCutUploadPinsNothing(t *testing.T) {
	t.Parallel()
	r := newRPCRig(t)
	s := r.send("")
	s.File("whole", strings.Repeat("w", 300_000))
	part, err := s.Form.CreateFormFile("file", "cut")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(part, strings.Repeat("c", 1_000_000)); err != nil {
		t.Fatal(err)
	}
	testkit.Await(t, "the first file is pinned", func() bool { return len(r.pinset.all()) == 1 })
	s.Pipe.CloseWithError(errors.New("cut"))
	<-s.Response
	r.node.Blockstore.GCLock(t.Context()).Unlock(t.Context()) // waits for the end of the command
	if got := r.pinset.all(); len(got) != 1 {
		t.Errorf("pinned %v", got)
	}
}

// A client that sends no stream gets cluster errors as a status, because it may ignore trailers.
func TestLateFailureOfTheClusterIsAStatus(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		early  error
		await  error
		status int
		says   string
	}{
		{"no leader", fmt.Errorf("commit: %w", consensus.ErrNoLeader), nil, http.StatusServiceUnavailable,
			"no leader"},
		{"full disk", fmt.Errorf("commit: %w", consensus.ErrDiskFull), nil,
			http.StatusInsufficientStorage, consensus.ErrDiskFull.Error()},
		{"unknown outcome", fmt.Errorf("commit: %w", consensus.ErrUnknownOutcome), nil,
			http.StatusGatewayTimeout, consensus.ErrUnknownOutcome.Error()},
		{"missing blocks", fmt.Errorf("fetch: %w", ipfs.ErrNoProgress), nil,
			http.StatusGatewayTimeout, ipfs.ErrNoProgress.Error()},
		{"too few holders", nil, fault.With(http.StatusGatewayTimeout, errors.New("1 of 2 hold it")),
			http.StatusGatewayTimeout, "1 of 2 hold it"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRPCRig(t)
			root := branch(t, "root")
			r.store(root)
			r.pinset.behave(func(s *mapPinset) {
				s.early = c.early
				s.await = func(context.Context) error { return c.await }
			})
			for name, got := range map[string]proxytest.Reply{
				"add":       r.add("content"),
				"block put": r.upload("block/put", "content", "pin", "true"),
				"dag put":   r.upload("dag/put", `{"a":1}`, "pin", "true"),
				"pin add":   r.post("pin/add", []string{root.Cid().String()}),
			} {
				var failure proxytest.KuboError
				got.Decode(t, &failure)
				if got.StatusCode != c.status || !strings.Contains(failure.Message, c.says) ||
					failure.Type != "error" {
					t.Errorf("%s: status %d, %s", name, got.StatusCode, got.Text)
				}
				if (got.Header.Get("Retry-After") != "") != (c.status == http.StatusServiceUnavailable) {
					t.Errorf("%s: Retry-After is %q", name, got.Header.Get("Retry-After"))
				}
				if got.Header.Get("X-Chunked-Output") != "" || got.Header.Get(fault.StreamError) != "" ||
					got.Trailer.Get(fault.StreamError) != "" {
					t.Errorf("%s: header %v, trailer %v", name, got.Header, got.Trailer)
				}
			}
		})
	}
}

// After a part of the response is sent, an error goes into the trailer, and the pin is not
// reported.
func TestUnacknowledgedPinIsNotAnnounced(t *testing.T) {
	t.Parallel()
	r := newRPCRig(t)
	root := branch(t, "root")
	r.store(root)
	held := errors.New("0 of 2 peers hold it")
	r.pinset.behave(func(s *mapPinset) {
		s.slow = 700 * time.Millisecond // kubo reports progress twice a second
		s.await = func(context.Context) error { return held }
	})
	got := r.post("pin/add", []string{root.Cid().String()}, "progress", "true")
	if got.StatusCode != http.StatusOK || got.Trailer.Get(fault.StreamError) != held.Error() ||
		strings.Contains(got.Text, "Pins") {
		t.Errorf("status %d, %s, trailer %v", got.StatusCode, got.Text, got.Trailer)
	}
}

// The timeout of a request also limits the wait for holders.
func TestTimeoutEndsTheAcknowledgement(t *testing.T) {
	t.Parallel()
	r := newRPCRig(t)
	root := branch(t, "root")
	r.store(root)
	r.pinset.behave(func(s *mapPinset) {
		s.await = func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		}
	})
	got := r.post("pin/add", []string{root.Cid().String()}, "timeout", "1s")
	if got.StatusCode != http.StatusGatewayTimeout ||
		!strings.Contains(got.Text, context.DeadlineExceeded.Error()) {
		t.Errorf("status %d, %s", got.StatusCode, got.Text)
	}
}

// A garbage collection during an add keeps the files added so far, without a pin in the pinset.
func TestCollectionInTheMiddleOfAnAdd(t *testing.T) {
	t.Parallel()
	r := newRPCRig(t)
	s := r.send("wrap-with-directory=true&pin-name=all")
	s.File("one", strings.Repeat("1", 600_000)) // several blocks
	// More than the sockets buffer, so the add is reading it when File returns.
	s.File("two", strings.Repeat("2", 16<<20))
	if line := s.Line(); !strings.Contains(line, `"Name":"one"`) {
		t.Fatalf("the first line is %s", line)
	}
	if got := r.post("repo/gc", nil); got.StatusCode != http.StatusOK ||
		got.Trailer.Get(fault.StreamError) != "" {
		t.Fatalf("collected %d, %s, %v", got.StatusCode, got.Text, got.Trailer)
	}
	if got := r.pinset.all(); len(got) != 0 {
		t.Errorf("during the add, the pinset has %v", got)
	}
	s.File("three", "3")
	s.File("four", "4")
	got := s.End()
	pins := r.pinset.all()
	if got.StatusCode != http.StatusOK || got.Trailer.Get(fault.StreamError) != "" || len(pins) != 1 ||
		pins[0].Name != "all" {
		t.Fatalf("answer %d, %s, %v; pinned %v", got.StatusCode, got.Text, got.Trailer, pins)
	}
	if reply := r.post("refs", []string{pins[0].Cid.String()}, "recursive", "true", "offline",
		"true"); reply.Trailer.Get(fault.StreamError) != "" || strings.Count(reply.Text, "\n") < 8 {
		t.Errorf("blocks are missing: %d, %s, %v", reply.StatusCode, reply.Text, reply.Trailer)
	}
}

// upload sends one file to a command.
func (r *rpcRig) upload(command, content string, options ...string) proxytest.Reply {
	r.t.Helper()
	return r.uploadTo(r.Command(command, nil, options...), content)
}

// uploadTo sends one file to a URL.
func (r *rpcRig) uploadTo(url, content string, header ...string) proxytest.Reply {
	r.t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, err := form.CreateFormFile("file", "file.txt")
	if err == nil {
		_, err = io.WriteString(part, content)
	}
	if err = errors.Join(err, form.Close()); err != nil {
		r.t.Fatal(err)
	}
	return proxytest.Do(r.t, http.MethodPost, url, &body,
		append(header, "Content-Type", form.FormDataContentType())...)
}
