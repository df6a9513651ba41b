package itest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/ping"
	ma "github.com/multiformats/go-multiaddr"
)

// The profile server filters loopback, on which all these nodes listen. Members stay connected.
func TestServerProfile(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	t.Cleanup(c.close)
	first := c.prepare("first")
	c.RestartReady(first)
	if in, out := meetStranger(t, first); in != nil || out != nil {
		t.Fatalf("a stranger without filters: %v, %v", in, out)
	}
	c.must(first.RPC("config/profile/apply", "server"))
	expectIsolationRefused(t, first)
	joiner := c.prepare("joiner", 0)
	c.RestartReady(joiner)
	c.must(joiner.RPC("config/show")) // waits for the settings
	expectOnlyMembersConnect(t, c)

	c.KillAll(c.Peers...)
	c.RestartReady(c.Peers...)
	expectOnlyMembersConnect(t, c)
	if id, err := joiner.RPC("id"); err != nil || strings.Contains(id, "127.0.0.1") {
		t.Errorf("the node announces %s, %v", id, err)
	}
	root := first.mustAdd(t, []byte("behind filters"), "")
	c.Acked(root)
	c.must(joiner.RPC("name/publish", root))

	c.must(first.RPC("swarm/filters/rm", "all"))
	c.must(joiner.RPC("config/show"))
	if in, out := meetStranger(t, joiner); in != nil || out != nil {
		t.Errorf("a stranger after the removal of the filters: %v, %v", in, out)
	}
}

func expectIsolationRefused(t *testing.T, p *Peer) {
	for name, value := range map[string]string{
		"Swarm.Transports.Network.TCP":         "false",
		"Swarm.Transports":                     `{"Network": {"TCP": false}}`,
		"Swarm.Transports.Multiplexers.Yamux":  "false",
		"Swarm.ResourceMgr.MaxMemory":          `"1kB"`,
		"Swarm.ResourceMgr.MaxFileDescriptors": "1",
		"Addresses.Announce":                   `["/ip4/127.0.0.1/tcp/1"]`,
		"Addresses.Swarm":                      "[]",
	} {
		_, err := p.RPC("config", name, value, "json=true")
		if !isStatus(err, http.StatusForbidden) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s=%s: %v", name, value, err)
		}
	}
	for _, profile := range []string{"test", "randomports", "default-networking"} {
		if _, err := p.RPC("config/profile/apply", profile); !isStatus(err, http.StatusForbidden) {
			t.Errorf("profile %s: %v", profile, err)
		}
	}
}

func expectOnlyMembersConnect(t *testing.T, c *Cluster) {
	t.Helper()
	for _, p := range c.Peers {
		other := listeningNode(t, c.Others(p)[0]).ID.String()
		Eventually(t, time.Minute, func() error {
			peers, err := p.RPC("swarm/peers")
			if err == nil && !strings.Contains(peers, other) {
				err = fmt.Errorf("the node of %s is connected to %s", p.Name, peers)
			}
			return err
		})
		if in, out := meetStranger(t, p); in == nil || !strings.Contains(fmt.Sprint(out), "gater") {
			t.Errorf("a stranger dials %s: %v; and is dialled: %v", p.Name, in, out)
		}
	}
}

// listeningNode returns the ID and the first listen address of a peer's node.
func listeningNode(t *testing.T, p *Peer) peer.AddrInfo {
	t.Helper()
	var conf struct {
		Identity  struct{ PeerID peer.ID }
		Addresses struct{ Swarm []string }
	}
	shown, err := p.RPC("config/show")
	if err != nil || json.Unmarshal([]byte(shown), &conf) != nil {
		t.Fatalf("config show: %s, %v", shown, err)
	}
	return peer.AddrInfo{ID: conf.Identity.PeerID,
		Addrs: []ma.Multiaddr{ma.StringCast(conf.Addresses.Swarm[0])}}
}

// meetStranger connects a new node and a peer's node in each direction, and returns the two
// errors.
func meetStranger(t *testing.T, p *Peer, options ...libp2p.Option) (in, out error) {
	t.Helper()
	stranger, err := libp2p.New(append(options, libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"))...)
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()
	node := listeningNode(t, p)
	if in = stranger.Connect(t.Context(), node); in == nil {
		in = (<-ping.Ping(t.Context(), stranger, node.ID)).Error
	}
	_, out = p.RPC("swarm/connect", fmt.Sprint(stranger.Addrs()[0], "/p2p/", stranger.ID()))
	return in, out
}
