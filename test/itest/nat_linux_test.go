package itest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/releases"
	"github.com/underlay/underlay/test/testkit"
)

// awaitReason waits until a peer's health check fails with all the given words.
func awaitReason(t testing.TB, p *Peer, words ...string) {
	t.Helper()
	Eventually(t, time.Minute, func() error {
		why := fmt.Sprint(health(p))
		for _, word := range words {
			if !strings.Contains(why, word) {
				return fmt.Errorf("the health check of %s does not say %q: %s", p.Name, word, why)
			}
		}
		return nil
	})
}

// Founders that cannot dial their own addresses form one cluster. While the network is split they
// form none, although each announces all addresses as its own.
func TestFoundersBehindNAT(t *testing.T) {
	t.Parallel()
	nat := uplink{router: forwardingRouter}
	c := prepareOn(t, 4, nat, nat, nat, nat)
	c.net.split(c.net.hosts[:2]...)
	for _, p := range c.Peers {
		changeSettings(t, p, func(s map[string]any) {
			set(s, "cluster", "announce", s["cluster"].(map[string]any)["peers"])
		})
		c.Restart(p)
	}
	for _, p := range c.Peers {
		awaitReason(t, p, "waiting for 4 peers, have 2")
	}
	c.net.heal()
	c.AwaitReady(c.Peers...)
	c.awaitMesh()
}

// Containers with equal private addresses meet, although they list only the founder. So do their
// nodes.
func TestContainersMeet(t *testing.T) {
	t.Parallel()
	docker := uplink{router: dockerBridge}
	c := prepareOn(t, 1, docker, docker, docker)
	c.start()
	c.awaitMesh()
	allReturn(nil, c)
	content := []byte("copied between containers")
	c.expectEverywhere(c.add(c.Peers[2], content, ""), content)
}

// A container of the previous release dials the observed addresses of the others.
func TestContainersOfTwoReleasesMeet(t *testing.T) {
	if !testkit.FaultMode() {
		t.Skip("runs in make fault")
	}
	docker := uplink{router: dockerBridge}
	c := prepareOn(t, 1, docker, docker, docker)
	install := func(i int, program string) {
		c.Peers[i].program = program
		c.net.hosts[i].install(c.Peers[i])
	}
	// The previous release founds the cluster, which would not admit it otherwise.
	previous := releaseProgram(t, releases.Previous)
	install(0, previous)
	c.RestartReady(c.Peers[0])
	c.Stop(c.Peers[0])
	install(0, "")
	install(2, previous)
	c.start()
	c.awaitMesh()
	allReturn(nil, c)
}

// A peer that accepts no connections joins through a follower. It names the remedy for as long as
// it cannot reach the leader.
func TestJoinFromHomeThroughFollower(t *testing.T) {
	t.Parallel()
	c := prepareOn(t, 1, uplink{}, uplink{}, uplink{router: homeRouter})
	hosts, home := c.net.hosts, c.Peers[2]
	// The follower is an edge, so that the lead cannot move to it.
	c.Peers[1].flags = []string{"--edge"}
	changeSettings(t, home, func(s map[string]any) {
		set(s, "cluster", "peers", []string{hosts[1].addrFor(hosts[2])})
	})
	c.net.shell(hosts[2].inside, "ip route add unreachable %s", hosts[0].ip4())
	c.RestartReady(c.Peers[:2]...)
	c.Restart(home)
	awaitReason(t, home, "cannot connect to", "cluster.announce")
	if log := home.log(t); !strings.Contains(log, "cluster.announce") {
		t.Errorf("the log does not name cluster.announce:\n%s", log)
	}
	c.net.shell(hosts[2].inside, "ip route del unreachable %s", hosts[0].ip4())
	c.AwaitReady(home)
	c.add(home, []byte("from home"), "")
}
