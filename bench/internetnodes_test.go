package bench

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"testing"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/stock"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/relaytest"
)

// networkShape says which nodes take part in a trial, and how they are connected.
type networkShape int

const (
	onePeer        networkShape = iota // fetches from the outside node by Bitswap
	threePeers                         // are near each other, and all connect to the outside node
	gatewayOnly                        // one peer has the outside node in fetch.gateways
	bothSources                        // as gatewayOnly, with a connection for Bitswap too
	outsideFetches                     // one peer has the content, and the outside node is empty
	distantMembers                     // the first of two peers has the content; no outside node
)

// hasProvider reports whether the content comes from an outside node.
func (n networkShape) hasProvider() bool { return n != outsideFetches && n != distantMembers }

// outsideNode is a stock kubo behind a relay. Only the benchmark uses the URLs of its side.
type outsideNode struct {
	*side
	relay                        *relaytest.Relay
	relayedSwarm, relayedGateway string
}

func startOutsideNode(b *testing.B) *outsideNode {
	h := stock.New(b, 1).Hosts[0]
	h.Dir = memoryDir(b)
	b.Cleanup(h.Stop) // before its directory is removed
	h.InitKubo()
	relay := &relaytest.Relay{Source: net.IPv4(127, 0, 0, 2)}
	listen := testkit.FreeAddr(b)
	announce := relay.Forward(b, listen)
	for name, value := range map[string]string{
		"Addresses.Swarm": multiaddrList(listen), "Addresses.Announce": multiaddrList(announce),
		"Routing.Type": `"none"`, "Provide.Enabled": "false",
		// All other nodes have this address, so no connection in either direction avoids the relay.
		"Swarm.AddrFilters": `["/ip4/127.0.0.1/ipcidr/32"]`,
	} {
		h.IPFS("config", "--json", name, value)
	}
	s := runKubo(h)
	s.client.Timeout = settleLimit
	body, err := s.command(0, "id")
	testkit.Must(b, err)
	var self struct{ ID string }
	testkit.Must(b, json.Unmarshal(body, &self))
	return &outsideNode{side: s, relay: relay,
		relayedSwarm:   itest.Multiaddr("http://"+announce) + "/p2p/" + self.ID,
		relayedGateway: "http://" + relay.Forward(b, hostPort(b, s.hosts[0].gateway))}
}

// multiaddrList returns host:port as a list of addresses in kubo's settings.
func multiaddrList(address string) string {
	return fmt.Sprintf("[%q]", itest.Multiaddr("http://"+address))
}

// startNodes starts and connects the nodes of a trial. It sets the fetcher and the relay, and the
// source unless the trials of the row share it.
func (t *trial) startNodes() {
	shape := t.row.network
	if shape == distantMembers {
		t.startDistantMembers()
		return
	}
	if shape == outsideFetches {
		t.outside = startOutsideNode(t.b)
	}
	t.relay = t.outside.relay
	t.relay.SetRoundTrip(t.cell.roundTrip)
	flags := []string{"--api-dial-networks=127.0.0.0/8"}
	if shape == gatewayOnly || shape == bothSources {
		flags = append(flags, "--fetch-gateways="+t.outside.relayedGateway)
	}
	var measured *side
	switch {
	case t.cell.side == "kubo":
		measured = runKubo(newKubo(t.b))
	case shape == threePeers:
		measured = t.startPeers(flags, flags, flags)
	default:
		measured = t.startPeers(flags)
	}
	measured.client.Timeout = settleLimit
	t.fetcher, t.pids = measured, measured.pids()
	if shape == outsideFetches {
		t.fetcher = t.outside.side
		t.provide(t.b, measured)
	}
	if shape != gatewayOnly {
		for i := range measured.hosts {
			t.command(measured, i, "swarm/connect?arg="+t.outside.relayedSwarm)
		}
	}
}

// startDistantMembers starts two peers that announce only addresses of the relay.
func (t *trial) startDistantMembers() {
	t.relay = new(relaytest.Relay)
	t.relay.SetRoundTrip(t.cell.roundTrip)
	var flags [2][]string
	var announced [2]string
	for i := range flags {
		cluster, swarm := testkit.FreeAddr(t.b), testkit.FreeAddr(t.b)
		announced[i] = t.relay.Forward(t.b, cluster)
		flags[i] = []string{"--cluster-listen=" + cluster, "--cluster-announce=" + announced[i],
			"--ipfs=Addresses.Swarm=" + multiaddrList(swarm),
			"--ipfs=Addresses.Announce=" + multiaddrList(t.relay.Forward(t.b, swarm))}
	}
	t.fetcher = t.startPeers(flags[0], append(flags[1], "--cluster-peers="+announced[0]))
	t.pids = t.fetcher.pids()
	t.provide(t.b, t.fetcher)
}

// startPeers starts a cluster with a peer for each list of flags.
func (t *trial) startPeers(flags ...[]string) *side {
	program := os.Getenv(programVariable)
	if t.cell.side == "previous" {
		if program = os.Getenv(previousVariable); program == "" {
			program = itest.Previous(t.b)
		}
	}
	cluster := itest.NewManualCluster(t.b, program)
	s := &side{name: t.cell.side, client: newClient()}
	for i := range flags {
		p := cluster.Join(fmt.Sprint("peer", i+1), flags[i]...)
		s.hosts = append(s.hosts, hostOf(p))
	}
	return s
}
