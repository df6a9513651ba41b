package itest

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
)

// Through a balancer, the cluster is one node towards the network. The third peer may not dial
// loopback for other members.
func TestOneNodeTowardsTheNetwork(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for i, p := range c.prepareThree() {
		p.flags = []string{"--ipfs", "Pubsub.Enabled=true", "--ipfs", "Ipns.UsePubsub=true",
			"--ipfs", "Provide.Enabled=true", "--ipfs", "Experimental.Libp2pStreamMounting=true"}
		if i < 2 {
			p.flags = append(p.flags, "--api-dial-networks", "127.0.0.1")
		}
	}
	t.Cleanup(c.close)
	c.RestartReady(c.Peers...)
	c.learnIDs()
	for _, p := range c.Peers {
		for _, other := range c.Others(p) {
			Eventually(t, time.Minute, func() error {
				node := other.nodeID(t)
				return errors.Join(p.reads(node, "swarm/peering/ls"), p.reads(node, "swarm/peers"))
			})
		}
	}
	c.Follower().balanced().nodeID(t) // makes a follower the agreed member
	for _, test := range []sharedTest{
		{"EveryMember", testEveryMember}, {"MembersStayConnected", testMembersStayConnected},
		{"Provide", testProvideElsewhere}, {"NamesOverPubsub", testNamesOverPubsub},
		{"StoredRecords", testStoredRecordsApplyAtOnce}, {"Tunnels", testTunnels},
		{"Origins", testOriginsHoldTheContent},
	} {
		t.Run(test.name, func(t *testing.T) {
			own := *c
			own.t = t
			test.run(t, &own)
		})
	}
	testAgreedMember(t, c)
}

func testEveryMember(t *testing.T, c *Cluster) {
	outside, err := libp2p.New(libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"))
	c.must(nil, err)
	defer outside.Close()
	id := outside.ID().String()
	address := fmt.Sprint(outside.Addrs()[0], "/p2p/", id)
	direct, first, third := c.Peers[0], c.Peers[0].balanced(), c.Peers[2].balanced()
	for _, step := range []struct {
		through            *Peer
		command, arg, list string
		want               [3]bool
	}{
		{direct, "swarm/connect", address, "swarm/peers", [3]bool{true}},
		{first, "swarm/connect", address, "swarm/peers", [3]bool{true, true}},
		{third, "swarm/disconnect", address, "swarm/peers", [3]bool{}},
		{first, "swarm/peering/add", address, "swarm/peering/ls", [3]bool{true, true}},
		{third, "swarm/peering/rm", id, "swarm/peering/ls", [3]bool{}},
	} {
		c.must(nil, step.through.reads("success", step.command, step.arg))
		Eventually(t, 30*time.Second, func() error {
			for i, p := range c.Peers {
				if got, err := p.RPC(step.list); err != nil || strings.Contains(got, id) != step.want[i] {
					return fmt.Errorf("%s on %s after %s: %s, %v", step.list, p.Name, step.command, got, err)
				}
			}
			return nil
		})
	}
}

func testMembersStayConnected(t *testing.T, c *Cluster) {
	p, node := c.Peers[0], c.Peers[1].nodeID(t)
	connections, err := p.RPC("swarm/peers", "encoding=text")
	c.must(nil, err)
	for _, through := range []*Peer{p, p.balanced()} {
		for _, args := range [][]string{
			{"swarm/disconnect", "/p2p/" + node}, {"swarm/peering/rm", node},
			append([]string{"swarm/disconnect"}, strings.Fields(connections)...),
			{"p2p/listen", "/underlay/blocks/3", "/ip4/127.0.0.1/tcp/9", "allow-custom-protocol=true"},
		} {
			got := fmt.Sprint(through.RPC(args[0], args[1:]...))
			if !strings.Contains(got, "members") || strings.Contains(got, node+" success") {
				t.Errorf("%s: %s, want a refusal", args, got)
			}
		}
	}
	for _, list := range []string{"swarm/peers", "swarm/addrs", "swarm/peering/ls"} {
		c.must(nil, p.reads(node, list))
		hidden := c.Others(c.agreedMember())[0].nodeID(t)
		if got, err := p.balanced().RPC(list); err != nil || strings.Contains(got, hidden) {
			t.Errorf("%s through a balancer: %s, %v, want no members", list, got, err)
		}
	}
}

// The peer that has a block announces it, and the receiving peer stores no copy.
func testProvideElsewhere(t *testing.T, c *Cluster) {
	holder, p := c.Peers[0], c.Peers[1]
	c.must(holder.RPC("diag/cmds/set-time", "1h"))
	for _, command := range []string{"routing/provide", "provide/once"} {
		block := holder.mustPut(t, []byte(command))
		Eventually(t, 30*time.Second, func() error { // the routing tables fill in the background
			_, err := p.RPC(command, block, "recursive=true")
			return err
		})
		c.must(nil, holder.reads(command, "diag/cmds"))
		if _, err := p.NodeRPC("block/stat", block, "offline=true"); err == nil {
			t.Errorf("%s has copied the block", command)
		}
		_, err := p.balanced().RPC(command, block, missingCID)
		if !strings.Contains(fmt.Sprint(err), "not found") {
			t.Errorf("%s of a missing block: %v", command, err)
		}
	}
}

func testNamesOverPubsub(t *testing.T, c *Cluster) {
	const name = "/ipns/12D3KooWGC6TvWhfapngX6wvJHMYvKpDMXPb3ZnCZ6dMoaMtimQ5"
	others := c.Others(c.agreedMember())
	Eventually(t, 30*time.Second, func() error {
		_, _ = others[0].balanced().RPC("name/resolve", name, "timeout=200ms") // nobody publishes it
		return others[1].balanced().reads(name, "name/pubsub/subs", "ipns-base=b58mh")
	})
	c.must(nil, others[1].balanced().reads("true", "name/pubsub/cancel", name))
}

// Through a balancer, all commands of p2p use one node. A direct client uses its own peer's.
func testTunnels(t *testing.T, c *Cluster) {
	agreed := c.agreedMember()
	first, second := c.Others(agreed)[0], c.Others(agreed)[1]
	c.must(first.balanced().RPC("p2p/listen", "/x/shared", "/ip4/127.0.0.1/tcp/9"))
	c.must(second.balanced().RPC("p2p/forward", "/x/out", "/ip4/127.0.0.1/tcp/0",
		"/p2p/"+first.nodeID(t)))
	c.must(first.RPC("p2p/listen", "/x/own", "/ip4/127.0.0.1/tcp/9"))
	for p, want := range map[*Peer]int{first.balanced(): 2, second.balanced(): 2, agreed: 2,
		first: 1, second: 0} {
		if got, err := p.RPC("p2p/ls"); err != nil || strings.Count(got, "/x/") != want {
			t.Errorf("p2p/ls through %s: %s, %v, want %d tunnels", p.Name, got, err, want)
		}
	}
	for _, args := range [][]string{{"p2p/stream/ls"}, {"p2p/stream/close", "all=true"},
		{"p2p/close", "all=true"}} {
		if _, by, err := first.balanced().callNode("", args[0], args[1:]...); err != nil ||
			by != agreed.ID {
			t.Errorf("%s has run on %s, %v, want %s", args[0], by, err, agreed.ID)
		}
	}
	held, err := first.balanced().http.Post(first.API+
		"/api/v0/p2p/listen?foreground=true&arg=/x/held&arg=/ip4/127.0.0.1/tcp/9", "", nil)
	c.must(nil, err)
	c.must(nil, errors.Join(agreed.reads("/x/held", "p2p/ls"), held.Body.Close()))
	Eventually(t, 30*time.Second, func() error { return agreed.reads("null", "p2p/ls") })
	if closed, _, err := second.balanced().callNode(first.ID, "p2p/close", "all=true"); err != nil ||
		closed != "1\n" {
		t.Errorf("p2p/close on a named peer: %q, %v, want 1", closed, err)
	}
}

func testAgreedMember(t *testing.T, c *Cluster) {
	first := c.agreedMember()
	expect := func(want *Peer, after string) {
		if got := c.agreedMember(); got != want {
			t.Fatalf("after %s the agreed member is %s, want %s", after, got.Name, want.Name)
		}
	}
	if leader := c.Leader(); leader != first {
		c.switchAll("", leader)
		expect(first, "an election")
	}
	others := c.Others(first)
	streams := []func(){first.subscribe(t), others[0].subscribe(t)}
	c.Pause(first)
	Eventually(t, time.Minute, func() error {
		_, err := others[1].balanced().RPC("pubsub/ls")
		return err
	})
	c.Resume(first)
	for _, awaitError := range streams {
		awaitError()
	}
	c.AwaitReady(c.Peers...)
	expect(others[1], "the return of the first")
	for _, p := range c.Peers {
		if _, by, err := p.callNode("", "id"); err != nil || by != p.ID {
			t.Errorf("%s answers a direct client of %s: %v", by, p.Name, err)
		}
		if _, by, err := first.balanced().callNode(p.Name, "id"); err != nil || by != p.ID {
			t.Errorf("%s answers a request that names %s: %v", by, p.Name, err)
		}
	}
}

// useOneNode sends commands about the network through an upgraded peer of a mixed cluster.
func (c *Cluster) useOneNode(upgraded *Peer) {
	upgraded.balanced().nodeID(c.t)
	resp, err := upgraded.balanced().http.Post(upgraded.API+"/api/v0/bitswap/wantlist", "", nil)
	c.must(nil, err)
	c.must(ReadResponse(resp))
	if missing := resp.Header.Get("X-Underlay-Unreachable"); missing != "" {
		c.t.Errorf("a command for every member has not run on %s", missing)
	}
}

// agreedMember returns the peer that serves id through a balancer, whichever peer receives it.
func (c *Cluster) agreedMember() *Peer {
	var ids []string
	for _, p := range c.Peers {
		_, by, err := p.balanced().callNode("", "id")
		c.must(nil, err)
		ids = append(ids, by)
	}
	if ids = slices.Compact(ids); len(ids) != 1 {
		c.t.Fatalf("several peers serve id: %s", ids)
	}
	return c.Peers[slices.IndexFunc(c.Peers, func(p *Peer) bool { return p.ID == ids[0] })]
}

func (p *Peer) nodeID(t testing.TB) string {
	t.Helper()
	id, _ := nodeID(t, p, "")
	return id
}

// subscribe opens a subscription through a balancer.
func (p *Peer) subscribe(t *testing.T) (awaitError func()) {
	resp, err := p.balanced().http.Post(p.API+"/api/v0/pubsub/sub?arg=uY2hhdA", "", nil)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("subscribe on %s: %v, %v", p.Name, resp, err)
	}
	return func() {
		defer resp.Body.Close()
		if _, err := io.ReadAll(resp.Body); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("the subscription on %s ends with %v, want an aborted response", p.Name, err)
		}
	}
}

// balanced returns the peer for a client whose requests come through a balancer.
func (p *Peer) balanced() *Peer {
	behind := *p
	behind.http = &http.Client{Transport: forwardedFor{p.http.Transport}, Timeout: 2 * time.Minute}
	return &behind
}

type forwardedFor struct{ http.RoundTripper }

func (f forwardedFor) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("X-Forwarded-For", "192.0.2.1")
	return f.RoundTripper.RoundTrip(r)
}
