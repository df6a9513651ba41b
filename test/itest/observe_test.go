package itest

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// logged returns the lines of a peer's JSON log.
func (p *Peer) logged(t *testing.T) (lines []map[string]any) {
	t.Helper()
	for line := range strings.Lines(p.log(t)) {
		var m map[string]any
		if err := json.Unmarshal([]byte(line), &m); err != nil || m["level"] == nil ||
			m["logger"] == nil {
			t.Fatalf("%s has logged %q, want a JSON object with level and logger", p.Name, line)
		}
		lines = append(lines, m)
	}
	return lines
}

// setLevel changes the level of a logger on one peer.
func (p *Peer) setLevel(t *testing.T, logger, level string) {
	t.Helper()
	if _, err := p.NodeRPC("log/level", logger, level); err != nil {
		t.Fatal(err)
	}
}

// startTraced starts a cluster that logs in JSON and sends its traces to a collector. Its pins wait
// for all three peers. Otherwise a request may end before the slowest peer has heard of it.
func startTraced(t *testing.T) (*Cluster, *Collector) {
	traces := StartCollector(t)
	env := []string{"OTEL_TRACES_EXPORTER=otlp", "OTEL_EXPORTER_OTLP_ENDPOINT=" + traces.URL,
		"OTEL_BSP_SCHEDULE_DELAY=100"}
	settings := settingsFile(t, "log: {format: json}\ncluster: {ack_replicas: 3}\n")
	return startWithEnv(t, env, "--config", settings), traces
}

// One request ID connects the log lines of all peers that had a part in a request, and one trace
// their spans.
func TestARequestIsSeenOnAllPeers(t *testing.T) {
	t.Parallel()
	c, traces := startTraced(t)
	for _, p := range c.Peers {
		p.setLevel(t, "underlay/requests", "debug")
	}
	const id, trace = "balancer-1", "4bf92f3577b34da6a3ce929d0e0e4736"
	call := func(p *Peer, node, command string) {
		req, err := http.NewRequest(http.MethodPost, p.API+"/api/v0/"+command, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("X-Request-Id", id)
		req.Header.Set("Traceparent", "00-"+trace+"-00f067aa0ba902b7-01")
		if node != "" {
			req.Header.Set("X-Underlay-Peer", node)
		}
		resp, err := p.http.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK || resp.Header.Get("X-Request-Id") != id {
			t.Errorf("%s through %s: status %s, headers %s, want 200 and the request ID", command, p.Name,
				resp.Status, resp.Header)
		}
	}
	pinNew := func() {
		// The holders must fetch the block, because it is too large for an offer.
		block := c.Peers[0].mustPut(t, []byte(strings.Repeat(rand.Text(), 2000)))
		call(c.Peers[0], "", "pin/add?arg="+block)
		c.Acked(block)
	}
	pinNew()
	Eventually(t, 30*time.Second, func() error {
		for _, p := range c.Peers {
			found := false
			for _, l := range p.logged(t) {
				found = found || l["request"] == id && l["logger"] == "underlay/requests"
			}
			if !found {
				return fmt.Errorf("the log of %s does not mention the request %s", p.Name, id)
			}
		}
		return nil
	})
	call(c.Peers[0], c.Peers[2].ID, "id") // is forwarded
	want := map[string]bool{
		"peer1 POST /api/v0/pin/add": true, "peer1 commit": true, "peer1 wait for holders": true,
		"peer2 hold": true, "peer3 hold": true, "peer1 POST /api/v0/id": true, "peer1 call": true,
		"peer3 POST /api/v0/id": true,
	}
	Eventually(t, 30*time.Second, func() error {
		missing, fetched := len(want), 0
		seen := make(map[string]bool)
		for _, s := range traces.Spans(trace) {
			name := s.Peer + " " + s.Name
			if want[name] && !seen[name] {
				missing--
			}
			seen[name] = true
			if s.Name == "fetch" {
				fetched++
			}
		}
		// Without a fetch, the other holders had the block before the commit.
		if missing == 0 && fetched == 0 {
			pinNew()
		}
		if missing > 0 || fetched == 0 {
			return fmt.Errorf("%d spans are missing, and there are %d fetches, want one; spans: %v", missing,
				fetched, seen)
		}
		return nil
	})
}

// Kubo's log commands apply to the selected peer, and to our loggers as to kubo's.
func TestTheLogCommandsOfAPeer(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "log: {format: json}\n"))
	here, there := c.Peers[0], c.Peers[2]
	list, err := here.RPC("log/ls")
	if err != nil || !strings.Contains(list, `"underlay/peer"`) || !strings.Contains(list, `"core"`) {
		t.Errorf("log/ls: %s, %v, want our loggers and kubo's", list, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, here.API+"/api/v0/log/tail", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set(peerHeader, there.ID)
	tail := make(chan string, 1)
	began := make(chan error, 1)
	go func() {
		resp, err := here.http.Do(req)
		began <- err
		if err != nil {
			return
		}
		defer resp.Body.Close()
		for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
			if strings.Contains(lines.Text(), `"tailed-request"`) {
				tail <- lines.Text()
				return
			}
		}
	}()
	if _, _, err := here.callNode(there.ID, "log/level", "underlay/requests", "debug"); err != nil {
		t.Fatal(err)
	}
	for p, want := range map[*Peer]string{here: `"info"`, there: `"debug"`} {
		if level, err := p.RPC("log/level", "underlay/requests"); err != nil ||
			!strings.Contains(level, want) {
			t.Errorf("level on %s: %s, %v, want %s", p.Name, level, err, want)
		}
	}
	Eventually(t, 30*time.Second, func() error {
		req, err := http.NewRequest(http.MethodGet, there.API+"/id", nil)
		if err != nil {
			return err
		}
		req.Header.Set("X-Request-Id", "tailed-request")
		resp, err := there.http.Do(req)
		if err != nil {
			return err
		}
		resp.Body.Close()
		select {
		case line := <-tail:
			var got struct{ Level, TS, Logger, Msg, Path string }
			if err := json.Unmarshal([]byte(line), &got); err != nil || got.Logger != "underlay/requests" ||
				got.Level != "debug" || got.Path != "/id" {
				t.Errorf("log/tail: %s, want a debug line of underlay/requests about /id", line)
			}
			return nil
		default:
			return errors.New("log/tail has no line about the request yet")
		}
	})
	if err := <-began; err != nil {
		t.Error(err)
	}
	if _, err := here.RPC("log/level", "cmds/http", "debug"); err != nil { // a logger of kubo
		t.Fatal(err)
	}
	c.must(here.RPC("id"))
	for _, l := range here.logged(t) {
		if l["logger"] == "cmds/http" && l["level"] == "DEBUG" {
			return
		}
	}
	t.Error("no debug line of kubo's logger cmds/http")
}
