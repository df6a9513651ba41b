package bench

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// host has an IPFS node and a cluster peer, in one process or two.
type host struct {
	rest        string // URL of the cluster's REST API
	rpc         string // URL of the node's RPC API
	api         string // URL of the RPC API that acts on the cluster; on our side the same as rpc
	gateway, s3 string // URLs; empty if they are not measured
	pids        []int
}

// side is one of the compared systems. Methods take the index of a host.
type side struct {
	name  string
	hosts []*host
	// Until all hosts were ready; ours without pins, stock with the existing ones.
	startup time.Duration
	client  *http.Client
	control
	existing []string // CIDs of the existing pins, at least one
	balancer string   // URL of the balancer in front of the hosts; empty without one
}

// control starts and ends the processes of a side. start does not wait until the host is ready; the
// others return when their work is done.
type control interface {
	kill(host int)
	stop(host int)
	start(host int)
	leader() (host int, err error)
	check(host int) error // returns an error if a process of the host has ended by itself
}

// requestLimit is the timeout of a request. All figures are far below it.
const requestLimit = 30 * time.Second

// newClient returns a client that keeps a connection for each concurrent request.
func newClient() *http.Client {
	return &http.Client{
		Timeout:   requestLimit,
		Transport: &http.Transport{MaxIdleConns: 1024, MaxIdleConnsPerHost: 256},
	}
}

var errStatus = errors.New("unexpected status")

// request sends a request and returns the body of a successful response.
func (s *side) request(method, url string) ([]byte, error) {
	req, err := http.NewRequest(method, url, nil)
	if err != nil {
		return nil, err
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s %s: %w %d: %s", method, url, errStatus, resp.StatusCode, body)
	}
	return body, nil
}

// command runs a command on a host, with parameters in the form name=value.
func (s *side) command(host int, command string, params ...string) ([]byte, error) {
	query := ""
	for _, p := range params {
		query += "&" + p
	}
	return s.request(http.MethodPost, s.hosts[host].rpc+"/api/v0/"+command+"?"+query)
}

func (s *side) pin(host int, cid string) error {
	_, err := s.request(http.MethodPost, s.hosts[host].rest+"/pins/"+cid)
	return err
}

func (s *side) unpin(host int, cid string) error {
	_, err := s.request(http.MethodDelete, s.hosts[host].rest+"/pins/"+cid)
	return err
}

// sees returns nil if the host's pinset has the CID.
func (s *side) sees(host int, cid string) error {
	_, err := s.request(http.MethodGet, s.hosts[host].rest+"/allocations/"+cid)
	return err
}

// settled returns nil if all CIDs have the status want on the host's own node.
func (s *side) settled(host int, want string, cids ...string) error {
	body, err := s.request(http.MethodGet, s.hosts[host].rest+"/pins?local=true&cids="+
		strings.Join(cids, ","))
	if err != nil {
		return err
	}
	if n := strings.Count(string(body), `"status":"`+want+`"`); n != len(cids) {
		return fmt.Errorf("on host %d, got %d CIDs with status %s, want %d", host, n, want, len(cids))
	}
	return nil
}

func (s *side) pids() []int {
	var pids []int
	for _, h := range s.hosts {
		pids = append(pids, h.pids...)
	}
	return pids
}

// awaitReady waits until the host acknowledges writes.
func (s *side) awaitReady(b *testing.B, host int) {
	b.Helper()
	itest.Eventually(b, 5*time.Minute, func() error {
		if err := s.check(host); err != nil {
			b.Fatal(err)
		}
		return s.ready(host)
	})
}

// ready returns nil if the host acknowledges a write. It repeats an existing pin, so nothing
// changes.
func (s *side) ready(host int) error { return s.pin(host, s.existing[0]) }
