package dockertest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// endpoint has the published ports of a peer or of the balancer.
type endpoint struct{ api, gateway int }

// client adds files, and compares them at the gateway. It sends a request once to each endpoint at
// most, so with one endpoint it never retries.
type client struct {
	t         *testing.T
	token     string
	endpoints []endpoint
	cids      []string // of the acknowledged files
}

func content(number int) []byte { return testkit.Noise(uint64(number), 300<<10) }

// during writes and reads until action returns. No request may fail.
func (c *client) during(name string, action func()) {
	ctx, stop := context.WithCancel(c.t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		rounds := 0
		for ; syncs.Sleep(ctx, 100*time.Millisecond); rounds++ {
			if err := c.round(); err != nil {
				c.t.Errorf("during %s, at %s: %v", name, time.Now().Format(time.TimeOnly), err)
			}
		}
		c.t.Logf("FIGURE %s: %d rounds of a write and a read", name, rounds)
	})
	defer writing.Wait()
	defer stop()
	action()
}

// round adds a new file, and reads it.
func (c *client) round() error {
	number := len(c.cids)
	answer, err := c.send(func(e endpoint) (string, io.Reader, string) {
		body, kind := itest.FileForm(content(number))
		return fmt.Sprintf("http://127.0.0.1:%d/api/v0/add", e.api), body, kind
	})
	var added struct{ Hash string }
	if err := errors.Join(err, json.Unmarshal(answer, &added)); err != nil {
		return err
	}
	c.cids = append(c.cids, added.Hash)
	return c.read(number)
}

func (c *client) read(number int) error {
	got, err := c.send(func(e endpoint) (string, io.Reader, string) {
		return fmt.Sprintf("http://127.0.0.1:%d/ipfs/%s", e.gateway, c.cids[number]), nil, ""
	})
	if err == nil && !bytes.Equal(got, content(number)) {
		return fmt.Errorf("%s: got %d bytes with other content", c.cids[number], len(got))
	}
	return err
}

// readAll checks that no acknowledged file is lost.
func (c *client) readAll() {
	c.t.Helper()
	if len(c.cids) == 0 {
		c.t.Fatal("the client has added nothing")
	}
	for number := range c.cids {
		testkit.Must(c.t, c.read(number))
	}
}

// send returns the first successful response. A request with a body is a POST.
func (c *client) send(to func(endpoint) (url string, body io.Reader, kind string)) ([]byte, error) {
	var failures []error
	for _, e := range c.endpoints {
		answer, err := c.sendOnce(to(e))
		if err == nil {
			return answer, nil
		}
		failures = append(failures, err)
	}
	return nil, errors.Join(failures...)
}

func (c *client) sendOnce(url string, body io.Reader, kind string) ([]byte, error) {
	request, err := http.NewRequest(http.MethodGet, url, body)
	if err != nil {
		return nil, err
	}
	if body != nil {
		request.Method = http.MethodPost
		request.Header.Set("Content-Type", kind)
		if c.token != "" {
			request.SetBasicAuth("", c.token)
		}
	}
	request.Close = true // on a kept connection, Go would repeat a failed GET
	response, err := (&http.Client{Timeout: time.Minute}).Do(request)
	if err != nil {
		return nil, err
	}
	answer, err := itest.ReadResponse(response)
	if err == nil && response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: got %s: %s", url, response.Status, answer)
	}
	return answer, err
}
