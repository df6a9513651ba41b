package itest

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// bulkResult is a line of the response to POST /pins.
type bulkResult struct {
	Line   int
	Cid    string
	Status int
	Error  string
}

// bulk sends lines to POST /pins, and returns the responses.
func (p *Peer) bulk(lines io.Reader) ([]bulkResult, error) {
	resp, err := p.http.Post(p.REST+"/pins", "application/x-ndjson", lines)
	if err != nil {
		return nil, err
	}
	body, err := ReadResponse(resp)
	if err != nil {
		return nil, err
	}
	var answers []bulkResult
	for line := range strings.Lines(string(body)) {
		var a bulkResult
		if err := json.Unmarshal([]byte(line), &a); err != nil {
			return nil, err
		}
		answers = append(answers, a)
	}
	return answers, nil
}

// POST /pins answers each line by itself, and processes lines about the same CID in order.
func testBulk(t *testing.T, c *Cluster) {
	one, two, again := InlineCID("one"), InlineCID("two"), InlineCID("again and again")
	lines := []struct {
		text   string
		status int
	}{
		{`{"cid":"` + one + `","name":"first","metadata":{"k":"v"}}`, 200},
		{`{"op":"pin","cid":"` + two +
			`","mode":"direct","replication_factor_min":-1,"replication_factor_max":-1}`, 200},
		{``, 0},
		{`not JSON`, 400},
		{`{"cid":"nonsense"}`, 400},
		{`{"op":"pin"}`, 400},
		{`{"op":"drop","cid":"` + one + `"}`, 400},
		{`{"cid":"` + one + `","nmae":"a slip"}`, 400},
		{`{"cid":"` + one + `","mode":"shallow"}`, 400},
		{`{"cid":"` + one + `"} {"cid":"` + two + `"}`, 400},
		{`{"cid":"` + one + `","replication_factor_min":3,"replication_factor_max":2}`, 400},
		{`{"cid":"` + one + `","expire_at":"2001-01-01T00:00:00Z"}`, 400},
		{`{"cid":"` + one + `","mode":"direct"}`, 400}, // the first line has pinned it recursively
		{`{"op":"unpin","cid":"` + again + `"}`, 404},
		{`{"cid":"` + again + `","name":"a"}`, 200},
		{`{"cid":"` + again + `","name":"b"}`, 200},
		{`{"op":"unpin","cid":"` + again + `"}`, 200},
		{`{"op":"unpin","cid":"` + again + `"}`, 404},
		{`{"cid":"` + again + `","name":"c"}`, 200}, // without a line feed
	}
	var request []string
	for _, line := range lines {
		request = append(request, line.text)
	}
	answers, err := c.Peers[1].bulk(strings.NewReader(strings.Join(request, "\n")))
	if err != nil {
		t.Fatal(err)
	}
	next := 0
	for i, line := range lines {
		if line.text == "" {
			continue
		}
		if next == len(answers) {
			t.Fatalf("no answer to %s", line.text)
		}
		if a := answers[next]; a.Line != i+1 || a.Status != line.status ||
			(a.Error == "") != (a.Status == 200) {
			t.Errorf("%s: %+v, want status %d", line.text, a, line.status)
		}
		next++
	}
	for cid, name := range map[string]string{one: "first", two: "", again: "c"} {
		c.Acked(cid)
		if pin, err := c.Peers[2].Allocation(cid); err != nil || pin.Name != name {
			t.Errorf("pin of %s: %+v, %v, want name %q", cid, pin, err, name)
		}
		Eventually(t, 30*time.Second, func() error {
			return c.Peers[0].PinnedOn(cid, len(c.Peers))
		})
	}
	if resp, err := c.Peers[0].http.Post(c.Peers[0].REST+"/pins", "", nil); err != nil ||
		resp.StatusCode != http.StatusNoContent {
		t.Errorf("POST /pins without a body: %+v, %v, want status 204", resp, err)
	}
}

// A client of POST /pins can wait for each response before it sends the next line.
func testBulkAnswersAtOnce(t *testing.T, c *Cluster) {
	body, lines := io.Pipe()
	answered := make(chan *http.Response, 1)
	failed := make(chan error, 1)
	go func() {
		resp, err := c.Peers[1].http.Post(c.Peers[1].REST+"/pins", "application/x-ndjson", body)
		if err != nil {
			failed <- err
			return
		}
		answered <- resp
	}()
	var answers *bufio.Scanner
	for i := range 3 {
		cid := InlineCID(fmt.Sprint("step ", i))
		if _, err := fmt.Fprintf(lines, "{\"cid\":%q}\n", cid); err != nil {
			t.Fatal(err)
		}
		if answers == nil {
			select {
			case resp := <-answered:
				defer resp.Body.Close()
				answers = bufio.NewScanner(resp.Body)
			case err := <-failed:
				t.Fatal(err)
			}
		}
		if !answers.Scan() || !strings.Contains(answers.Text(), cid) {
			t.Fatalf("answer %q, %v, want one about %s", answers.Text(), answers.Err(), cid)
		}
		c.Acked(cid)
	}
	if err := lines.Close(); err != nil {
		t.Fatal(err)
	}
	if answers.Scan() {
		t.Errorf("unexpected last answer: %s", answers.Text())
	}
}
