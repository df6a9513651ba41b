package itest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// networkRow is a row of the fault tests on real networks.
type networkRow struct {
	name     string
	uplinks  []uplink
	founders int
	faults   []networkFault
	leaders  []int // the peers on which the lead may rest; nil: all
	apart    bool  // the second and the third peer cannot meet
}

type networkFault func(*faultRun, *netCluster)

// On each network, writes go on through every peer, the history is linearizable, and the lead comes
// to rest after each fault.
func TestFaultsOnNetworks(t *testing.T) {
	skipUnlessLong(t)
	nat, docker, home := uplink{router: forwardingRouter}, uplink{router: dockerBridge},
		uplink{router: homeRouter}
	far := uplink{line: lineQuality{roundTrip: 120 * time.Millisecond}}
	for _, row := range []networkRow{
		{name: "forgotten connections", uplinks: []uplink{{}, {}, {}}, founders: 3,
			faults: []networkFault{firewallForgets, leaderChangesAddress, firewallForgets}},
		{name: "founders behind NAT", uplinks: []uplink{nat, nat, nat}, founders: 3,
			faults: []networkFault{leaderReturns, allReturn}},
		{name: "Docker bridges", uplinks: []uplink{docker, docker, docker}, founders: 1,
			faults: []networkFault{allReturn, leaderReturns}},
		{name: "a server and two homes", uplinks: []uplink{{}, home, home}, founders: 1,
			faults: []networkFault{leaderReturns, leaderCrashes}, leaders: []int{0}, apart: true},
		{name: "IPv4 and IPv6", uplinks: []uplink{{ipv6: true}, {}, {ipv6: true, noIPv4: true}},
			founders: 1, faults: []networkFault{leaderReturns, leaderCrashes}, leaders: []int{0},
			apart: true},
		// The distant peer founds the cluster, so that it certainly has the lead once.
		{name: "a distant voter", uplinks: []uplink{far, {}, {}}, founders: 1,
			faults: []networkFault{leaderReturns, leaderCrashes}, leaders: []int{1, 2}},
	} {
		t.Run(row.name, row.play)
	}
}

func (row networkRow) play(t *testing.T) {
	c := prepareOn(t, row.founders, row.uplinks...)
	c.start()
	row.awaitRest(c)
	var faults []fault
	for _, strike := range row.faults {
		faults = append(faults, func(r *faultRun) {
			strike(r, c)
			row.awaitRest(c)
		})
	}
	faultRow{row.name, historyAndFiles, faults, len(faults), 1}.play(t, c.Cluster, testkit.Seed(t))
}

// restTime is longer than a gain must last before the lead moves.
const restTime = 20 * time.Second

// awaitRest waits until all peers have been ready under one suitable leader for restTime.
// A second move of the lead may have to wait for minutes.
func (row networkRow) awaitRest(c *netCluster) {
	c.t.Helper()
	began := time.Now()
	last, since := -1, began
	Eventually(c.t, 5*time.Minute, func() error {
		leader, err := c.commonLeader()
		if leader != last {
			last, since = leader, time.Now()
		}
		switch {
		case err != nil:
			return err
		case row.leaders != nil && !slices.Contains(row.leaders, leader):
			return fmt.Errorf("%s keeps the lead", c.Peers[leader].Name)
		case time.Since(since) < restTime:
			return fmt.Errorf("the lead does not rest: %s has just got it", c.Peers[leader].Name)
		}
		return nil
	})
	c.t.Logf("the lead rests on %s after %s", c.Peers[last].Name, since.Sub(began).Round(time.Second))
	if !row.apart {
		c.awaitMesh()
	}
}

// commonLeader returns the index of the leader if all peers are ready and follow it, or else -1.
func (c *Cluster) commonLeader() (int, error) {
	var leaders []string
	for _, p := range c.Peers {
		s, err := p.consensus()
		if err == nil {
			err = health(p)
		}
		if err != nil {
			return -1, err
		}
		leaders = append(leaders, s.Leader)
	}
	if leaders = slices.Compact(leaders); len(leaders) > 1 || leaders[0] == "" {
		return -1, fmt.Errorf("the peers follow %q", leaders)
	}
	return slices.IndexFunc(c.Peers, func(p *Peer) bool { return p.ID == leaders[0] }), nil
}

// awaitMesh waits until all peers reach each other, and so do their nodes.
func (c *Cluster) awaitMesh() {
	c.t.Helper()
	for _, p := range c.Peers {
		var id struct{ IPFS struct{ ID string } }
		c.must(nil, p.get("/id", &id))
		Eventually(c.t, time.Minute, func() error { return p.reaches(len(c.Peers)) })
		for _, q := range c.Others(p) {
			Eventually(c.t, time.Minute, func() error {
				nodes, err := q.RPC("swarm/peers")
				if err == nil && !strings.Contains(nodes, `"`+id.IPFS.ID+`"`) {
					err = fmt.Errorf("the node of %s does not reach that of %s", q.Name, p.Name)
				}
				return err
			})
		}
	}
}

func firewallForgets(r *faultRun, c *netCluster) {
	c.net.forget("")
	r.expectReconnection("the firewall forgot its connections")
}

func leaderChangesAddress(r *faultRun, c *netCluster) {
	c.net.hosts[slices.Index(c.Peers, c.Leader())].changeAddress()
	r.expectReconnection("the leader changed its address")
}

// expectReconnection checks that all peers take adds again before TCP gives up on its connections.
func (r *faultRun) expectReconnection(event string) {
	defer r.expectWithin(event+": adding through each peer", time.Now(), TimeLimit(20*time.Second))
	for _, p := range r.Peers {
		Eventually(r.t, time.Minute, func() error {
			_, err := p.Add(fmt.Append(nil, event, r.round, p.Name), "")
			return err
		})
	}
}

// leaderReturns is a planned restart of the leader. The others may have no majority meanwhile.
func leaderReturns(_ *faultRun, c *netCluster) {
	leader := c.Leader()
	c.Stop(leader)
	c.Restart(leader)
}

// leaderCrashes leaves the choice of the next leader to an election.
func leaderCrashes(r *faultRun, _ *netCluster) { leaderRestarts(r) }

// allReturn kills all peers. The others must find each other before the first one is back.
func allReturn(_ *faultRun, c *netCluster) {
	c.KillAll(c.Peers...)
	c.RestartReady(c.Peers[1:]...)
	c.RestartReady(c.Peers[0])
}

// networkLoad is a linearizable history of pins, beside pins and adds through every peer.
type networkLoad struct {
	*load
	history workload
}

func historyAndFiles(r *faultRun) workload {
	return networkLoad{r.startLoad("networks", through(r.Peers, true, 500*time.Millisecond)...),
		pinHistory(r)}
}

// progress waits for an add through each peer.
func (l networkLoad) progress() {
	for _, p := range l.c.Peers {
		l.await("adds through "+p.Name, 1, func() (n int) {
			for _, a := range l.added {
				if a.peer == p {
					n++
				}
			}
			return n
		})
	}
	l.history.progress()
}

// finish also waits until every peer holds every file. It asks each peer itself, because a peer
// has no status of the members that it cannot reach.
func (l networkLoad) finish() {
	l.history.finish()
	l.end()
	files := make(map[string][]byte)
	for _, a := range l.added {
		files[a.cid] = a.content
	}
	for _, p := range l.c.Peers {
		Eventually(l.t, 2*time.Minute, func() error { return p.hasAll(files) })
	}
}
