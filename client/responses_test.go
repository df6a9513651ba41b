package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/fuzztest"
)

// FuzzAnswers checks that malformed events and statuses become errors, and that valid ones keep
// their JSON.
func FuzzAnswers(f *testing.F) {
	fuzztest.Add(f, []byte("event: start\ndata: {\"index\":7,\"type\":\"start\"}\n\n: beat\n\nid: 8-1\nevent: "+
		"pinned\ndata: {\"id\":\"8-1\",\ndata: \"cid\":\"bafk\"}\n\n"))
	fuzztest.Add(f, []byte("event: error\ndata: {\"message\":\"the peer stops\"}\n\n"))
	fuzztest.Add(f, []byte("data: {\n\n"))
	fuzztest.Add(f, []byte("data: {\"name\":\"stop here\"}\n\ndata: {}\n\n"))
	fuzztest.Add(f,
		[]byte(
			`{"cid":"bafk","name":"n","peer_map":{"12D3":{"peername":"a","status":"pinned","timestamp":"2026-01-02T03:04:05Z"}}}`))
	c, err := New(Options{URL: "http://127.0.0.1:9095"})
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		last := false
		err := c.readEvents(bytes.NewReader(raw), func(_ Event, sent []byte) error {
			if last {
				t.Error("f is called after its error")
			}
			last = bytes.Contains(sent, []byte("stop here"))
			if !json.Valid(sent) {
				t.Errorf("invalid JSON: %q", sent)
			}
			if last {
				return errStop
			}
			return nil
		})
		if last != errors.Is(err, errStop) {
			t.Errorf("reading ended with %v", err)
		}
		var s PinStatus
		if err := c.parse(raw, &s); err != nil {
			if !strings.Contains(err.Error(), c.URL()) {
				t.Errorf("error without the URL: %v", err)
			}
			return
		}
		if again, err := json.Marshal(s); err != nil || !json.Valid(again) {
			t.Errorf("written again as %q, %v", again, err)
		}
	})
}

var errStop = errors.New("stop")
