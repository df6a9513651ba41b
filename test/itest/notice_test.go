package itest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// onMachines restarts each peer on a simulated EC2 machine.
func (c *Cluster) onMachines() map[*Peer]*testkit.Machine {
	c.t.Helper()
	machines := make(map[*Peer]*testkit.Machine)
	for _, p := range c.Peers {
		m := testkit.NewMachine(c.t)
		c.Stop(p)
		p.env = append(pairs(m.Environment()), "UNDERLAY_CLOUD=ec2")
		c.RestartReady(p)
		machines[p] = m
	}
	return machines
}

// pairs returns environment variables in the form name=value.
func pairs(env map[string]string) (list []string) {
	for name, value := range env {
		list = append(list, name+"="+value)
	}
	return list
}

// awaitLeaderAfter waits until another peer than before leads.
func (c *Cluster) awaitLeaderAfter(before *Peer) (leader *Peer) {
	c.t.Helper()
	Eventually(c.t, 30*time.Second, func() error {
		if leader = c.Leader(); leader == before {
			return fmt.Errorf("%s is still the leader", before.Name)
		}
		return nil
	})
	return leader
}

// awaitUnready waits until a peer is not ready any more.
func awaitUnready(t *testing.T, p *Peer) {
	t.Helper()
	Eventually(t, 20*time.Second, func() error {
		if health(p) == nil {
			return fmt.Errorf("%s is still ready", p.Name)
		}
		return nil
	})
}

// EC2 recommends to replace the leader's machine, and the leader hands over its role. Then an auto
// scaling group terminates the next leader's machine. That peer drains, stops and notifies the
// group once. No visitor sees an error.
func TestMachinesThatEnd(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "drain_delay: 3s\n"))
	machines := c.onMachines()
	content := testkit.Noise(1, 4096)
	cid := c.add(c.Peers[0], content, "cid-version=1")
	pin, err := c.Peers[0].Do(http.MethodGet, "/allocations/"+cid)
	if err != nil {
		t.Fatal(err)
	}
	var gateways, apis []string
	for _, p := range c.Peers {
		gateways, apis = append(gateways, p.Gateway), append(apis, p.API)
	}
	gateway := startVisitors(t, 10, 100*time.Millisecond, startChecked(t, gateways, "/readyz",
		200*time.Millisecond).URL+"/ipfs/"+cid, content)
	api := startVisitors(t, 10, 100*time.Millisecond, startChecked(t, apis, "/readyz",
		200*time.Millisecond).URL+"/allocations/"+cid, pin)

	first := c.Leader()
	machines[first].Set("events/recommendations/rebalance", `{"noticeTime": "2026-01-02T03:04:05Z"}`)
	leader := c.awaitLeaderAfter(first)
	api.awaitSteps(100)

	process, machine := leader.cmd, machines[leader]
	machine.Set("autoscaling/target-lifecycle-state", "Terminated")
	awaitUnready(t, leader)
	expectDraining(t, leader, cid, content)
	if sent := machine.Requests(); len(sent) > 0 {
		t.Errorf("the peer has notified the group before it stopped: %v", sent)
	}
	c.AwaitEnd(leader)
	if code := process.ProcessState.ExitCode(); code != 0 {
		t.Errorf("the peer ended with code %d, want 0, so that systemd does not restart it", code)
	}
	gateway.awaitSteps(100)
	api.awaitSteps(100)
	gateway.stop()
	api.stop()
	if sent := machine.Requests(); len(sent) != 1 ||
		sent[0].Get("Action") != "CompleteLifecycleAction" ||
		sent[0].Get("LifecycleActionResult") != "CONTINUE" {
		t.Errorf("notifications of the group: %v, want one CompleteLifecycleAction", sent)
	}
	expectLogged(t, leader, "this machine is about to end", 1)
	expectLogged(t, first, "this machine may end soon", 1)
	if err := health(first); err != nil {
		t.Errorf("the peer with the recommendation: %v, want ready", err)
	}
	machine.Set("autoscaling/target-lifecycle-state", "InService") // else the peer stops again
	c.RestartReady(leader)
}

// expectLogged checks how often a text occurs in a peer's log.
func expectLogged(t *testing.T, p *Peer, text string, times int) {
	t.Helper()
	if got := strings.Count(p.log(t), text); got != times {
		t.Errorf("%s has logged %q %d times, want %d", p.Name, text, got, times)
	}
}
