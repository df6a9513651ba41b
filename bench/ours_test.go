package bench

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/stock"
)

// bulkPins is the number of pins in a bulk request.
const bulkPins = 20000

// ourCluster controls a cluster of underlay peers.
type ourCluster struct {
	b       *testing.B
	cluster *itest.Cluster
	side    *side
}

// startOurs starts three peers, pins the existing CIDs through their API, and waits until every
// peer's node holds them.
func startOurs(b *testing.B, existing []string) *side {
	b.Helper()
	return sideOf(b, itest.Start(b), existing)
}

// sideOf is startOurs for a cluster that runs already.
func sideOf(b *testing.B, cluster *itest.Cluster, existing []string) *side {
	b.Helper()
	o := &ourCluster{b: b, cluster: cluster}
	o.side = &side{name: "underlay", control: o, startup: o.cluster.Startup, client: newClient()}
	for _, p := range o.cluster.Peers {
		o.side.hosts = append(o.side.hosts, hostOf(p))
	}
	began := time.Now()
	if err := o.bulk(0, "pin", existing); err != nil {
		b.Fatal(err)
	}
	accepted := time.Since(began)
	awaitSettled(b, o.side, "pinned", existing)
	b.Logf("underlay: %d existing pins accepted in %.1f s, complete after %.1f s",
		len(existing), accepted.Seconds(), time.Since(began).Seconds())
	o.side.existing = existing
	return o.side
}

func hostOf(p *itest.Peer) *host {
	return &host{rest: p.REST, rpc: p.API, api: p.API, gateway: p.Gateway, s3: p.S3,
		pids: []int{p.PID}}
}

func (o *ourCluster) kill(host int) { o.cluster.Kill(o.cluster.Peers[host]) }

func (o *ourCluster) stop(host int) { o.cluster.Stop(o.cluster.Peers[host]) }

func (o *ourCluster) start(host int) {
	o.cluster.Restart(o.cluster.Peers[host])
	o.side.hosts[host].pids = []int{o.cluster.Peers[host].PID}
}

// bulk pins or unpins through a host in a single request.
func (o *ourCluster) bulk(host int, op string, cids []string) error {
	body, lines := io.Pipe()
	go func() {
		out := bufio.NewWriter(lines)
		for _, cid := range cids {
			fmt.Fprintf(out, "{\"op\":%q,\"cid\":%q}\n", op, cid)
		}
		lines.CloseWithError(out.Flush()) // an error means that the request has ended
	}()
	unlimited := &http.Client{Transport: o.side.client.Transport}
	resp, err := unlimited.Post(o.side.hosts[host].rest+"/pins", "application/x-ndjson", body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answers := json.NewDecoder(resp.Body)
	for range cids {
		var answer struct {
			Status int
			Error  string
		}
		if err := answers.Decode(&answer); err != nil {
			return err
		}
		if answer.Status != http.StatusOK {
			return fmt.Errorf("%s in bulk: %w %d: %s", op, errStatus, answer.Status, answer.Error)
		}
	}
	return nil
}

// check always succeeds, because the cluster checks its own processes.
func (o *ourCluster) check(int) error { return nil }

// leader returns the peer that reports itself as leader.
func (o *ourCluster) leader() (int, error) {
	for i, h := range o.side.hosts {
		body, err := o.side.request(http.MethodGet, h.rest+"/health/consensus")
		if err != nil {
			continue // the peer may be stopped
		}
		var status struct{ ID, Leader string }
		if err := json.Unmarshal(body, &status); err != nil {
			return 0, fmt.Errorf("read consensus status: %w", err)
		}
		if status.ID == status.Leader {
			return i, nil
		}
	}
	return 0, stock.ErrNoLeader
}
