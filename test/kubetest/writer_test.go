package kubetest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

const (
	apiURL     = "http://underlay-api.default.svc:9095"
	rpcURL     = "http://underlay-api.default.svc:5001"
	gatewayURL = "http://underlay-gateway.default.svc:8080"
	blockSize  = 256 << 10
)

// writer adds files through the service of the APIs, and compares them at the gateway's service. It
// never retries a refused request.
type writer struct {
	t     *testing.T
	token string
	// Each transport keeps its connections, and so stays with a pod until that pod closes them.
	transports [8]http.Transport
	sent       int
	files      []file // the acknowledged ones
}

type file struct {
	number int
	cid    string
}

// content returns a file's bytes. Every eighth file has the same first block.
func (f file) content() []byte {
	shared := testkit.Noise(uint64(f.number%8), blockSize)
	return append(shared, testkit.Noise(uint64(8+f.number), 64<<10)...)
}

// during writes and reads until action returns. It returns the errors of the failed requests.
func (w *writer) during(action func()) (requests int, failures []error) {
	ctx, stop := context.WithCancel(w.t.Context())
	var writing sync.WaitGroup
	record := func(err error) {
		requests++
		if err != nil {
			failures = append(failures, fmt.Errorf("at %s: %w", time.Now().Format(time.TimeOnly), err))
		}
	}
	writing.Go(func() {
		for syncs.Sleep(ctx, 400*time.Millisecond) {
			record(w.add())
			if n := len(w.files); n > 0 {
				record(w.read(w.files[n-1]))
				record(w.read(w.files[rand.N(n)]))
			}
		}
	})
	defer writing.Wait()
	defer stop()
	action()
	return // the deferred calls complete the results
}

func (w *writer) add() error {
	w.sent++
	f := file{number: w.sent}
	body, contentType := itest.FileForm(f.content())
	answer, err := w.send(http.MethodPost, apiURL+"/api/v0/add", body, http.Header{
		"Authorization": {"Bearer " + w.token}, "Content-Type": {contentType}})
	if err != nil {
		return err
	}
	var added struct{ Hash string }
	if err := json.Unmarshal(answer, &added); err != nil {
		return fmt.Errorf("add: %w: %s", err, answer)
	}
	f.cid = added.Hash
	w.files = append(w.files, f)
	return nil
}

// read returns the error of a failed request. Wrong bytes fail the test.
func (w *writer) read(f file) error {
	got, err := w.send(http.MethodGet, gatewayURL+"/ipfs/"+f.cid, nil, http.Header{})
	if err == nil && !bytes.Equal(got, f.content()) {
		w.t.Errorf("file %d, %s: got %d bytes with other content", f.number, f.cid, len(got))
	}
	return err
}

func (w *writer) send(method, url string, body io.Reader, header http.Header) ([]byte, error) {
	request, err := http.NewRequest(method, url, body)
	if err != nil {
		return nil, err
	}
	request.Header = header
	request.Close = rand.N(8) == 0 // so that new pods get requests too
	client := http.Client{Timeout: 40 * time.Second,
		Transport: &w.transports[rand.N(len(w.transports))]}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	answer, err := itest.ReadResponse(response)
	if err == nil && response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: got %s, want 200", url, response.Status)
	}
	return answer, err
}
