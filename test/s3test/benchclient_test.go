package s3test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/underlay/underlay/test/testkit"
)

// server is a cluster under load. Its client is cheap, because it shares the processors.
type server struct {
	urls   []string
	pids   []int
	key    aws.Credentials
	signer *v4.Signer
	client *http.Client
}

func newServer(b *testing.B, id, secret string) *server {
	transport := &http.Transport{MaxIdleConnsPerHost: manyClients, DisableCompression: true}
	b.Cleanup(transport.CloseIdleConnections)
	return &server{key: aws.Credentials{AccessKeyID: id, SecretAccessKey: secret},
		signer: v4.NewSigner(), client: &http.Client{Transport: transport}}
}

// start runs a process of the server until the benchmark ends.
func (s *server) start(b *testing.B, env []string, program string, args ...string) {
	cmd := exec.CommandContext(b.Context(), program, args...)
	cmd.Env = env
	testkit.Must(b, cmd.Start())
	b.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	s.pids = append(s.pids, cmd.Process.Pid)
}

// busy returns the processor time that the server has used.
func (s *server) busy(b *testing.B) (sum time.Duration) {
	for _, pid := range s.pids {
		stat := must(os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)))(b)
		for _, ticks := range bytes.Fields(stat)[13:15] {
			sum += must(time.ParseDuration(string(ticks) + "0ms"))(b)
		}
	}
	return sum
}

// settle waits for the background work of a load, such as the last copy, and for the disk. It gives
// up on a server that stays busy.
func (s *server) settle(b *testing.B) {
	const interval = 200 * time.Millisecond
	for range 25 {
		before := s.busy(b)
		time.Sleep(interval)
		if s.busy(b)-before < interval/4 {
			break
		}
	}
	syscall.Sync()
}

// benchRequest is a request without a checksum or a signature of its content.
type benchRequest struct {
	method, path string
	body         io.Reader
	size         int64  // of the body of a PUT, or of the response to a GET
	span         string // the header Range; may be empty
}

// do sends a request to the nth process of the server, and reads the response through buffer.
func (s *server) do(n int, q benchRequest, buffer []byte) error {
	r, err := http.NewRequest(q.method, s.urls[n%len(s.urls)]+q.path, q.body)
	if err != nil {
		return err
	}
	if q.body != nil {
		r.ContentLength = q.size
	}
	if q.span != "" {
		r.Header.Set("Range", q.span)
	}
	const unsigned = "UNSIGNED-PAYLOAD"
	r.Header.Set("X-Amz-Content-Sha256", unsigned)
	err = s.signer.SignHTTP(r.Context(), s.key, r, unsigned, "s3", region, time.Now())
	if err != nil {
		return err
	}
	response, err := s.client.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	// Without its ReadFrom, which reads in small pieces.
	got, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, response.Body, buffer)
	if response.StatusCode/100 != 2 || q.method == http.MethodGet && got != q.size {
		return fmt.Errorf("%s %s: %s with %d bytes", q.method, r.URL, response.Status, got)
	}
	return err
}
