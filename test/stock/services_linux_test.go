package stock

import (
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// TestPublicNetworkWithoutServices takes one service of the network away in each row. The row
// returns a peer, whose new content a stranger must then fetch.
func TestPublicNetworkWithoutServices(t *testing.T) {
	if !testkit.FaultMode() {
		t.Skip("make fault runs this test")
	}
	for name, without := range map[string]func(*imitation) *machine{
		"bootstrapper_on_a_new_machine":  newMachineWithoutBootstrapper,
		"bootstrapper_after_a_restore":   restoreWithoutBootstrapper,
		"bootstrapper_but_with_a_router": routerAsWayIn(""),
		"bootstrapper_but_with_an_index": routerAsWayIn("/routing/v1/providers"),
		"bootstrapper_and_router":        otherClusterAsWayIn,
		"open_port":                      closedPort,
		"open_port_but_with_a_gateway":   gatewayAsProvider,
		"public_address":                 behindNAT,
		"uplink_during_a_large_folder":   restartDuringOutage,
		"uplink_during_a_new_version":    versionDuringOutage,
	} {
		t.Run(name, func(t *testing.T) {
			n := imitate(t)
			if n == nil {
				return
			}
			n.startDHT(4)
			n.stranger().fetches(without(n).add("", newFolder(1))[0])
		})
	}
}

// joinedPeer starts a cluster of one, and waits until it has remembered public nodes.
func joinedPeer(n *imitation, flags ...string) *machine {
	p := n.cluster(1, flags...)[0]
	p.awaitNodes(len(n.servers))
	p.shows(`"value":"public/`, "/backup")
	return p
}

func newMachineWithoutBootstrapper(n *imitation) *machine {
	old := joinedPeer(n)
	n.servers[0].run.Kill()
	// The new member must not meet the network through the node of the old one.
	n.shell(`nft 'add rule ip net wall iifname "peer*" oifname "peer*" th dport 4001 reject'`)
	p := n.newMachine("peer")
	p.startPeer("--cluster-peers", old.ip+":9096", "--cluster-bootstrap-expect=-1")
	p.awaitReady()
	p.awaitJoined()
	return p
}

func restoreWithoutBootstrapper(n *imitation) *machine {
	old, file := joinedPeer(n), filepath.Join(n.dir, "state.backup")
	old.must("backup", file)
	old.run.Kill()
	n.servers[0].run.Kill()
	p := n.cluster(1)[0]
	p.says("No peer is connected", "status")
	p.must("restore", file)
	return p
}

// routerAsWayIn uses a router with the routes below a path.
func routerAsWayIn(path string) func(*imitation) *machine {
	return func(n *imitation) *machine {
		n.servers[2].post("/api/v0/routing/provide?arg="+emptyFolder, nil, "")
		n.servers[0].run.Kill()
		return n.cluster(1, "--ipfs", fmt.Sprintf("Routing.DelegatedRouters=[%q]", n.router()+path))[0]
	}
}

const emptyFolder = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"

// otherClusterAsWayIn follows the remedy of the alert.
func otherClusterAsWayIn(n *imitation) *machine {
	other := joinedPeer(n)
	n.servers[0].run.Kill()
	p := n.cluster(1)[0]
	p.says("underlay peers bootstrap", "status")
	p.shows("underlay peers bootstrap", "/ui/")
	line := other.must("peers", "bootstrap")
	testkit.Must(n.t, json.Unmarshal([]byte(strings.TrimPrefix(line, "Bootstrap: ")), &n.bootstrap))
	p.run.Stop()
	p.startPeer()
	p.awaitReady()
	return p
}

// closedPort expects the peer to notice by itself that strangers cannot connect.
func closedPort(n *imitation) *machine {
	p := joinedPeer(n)
	p.add("", newFile())
	onPeer := "nsenter --net=" + p.namespace() + " nft "
	n.shell(onPeer + `'add table ip f; add chain ip f in { type filter hook input priority 0; }
		add rule ip f in ct state new th dport 4001 reject'`)
	p.says("strangers cannot fetch a pin", "status")
	p.shows("\nunderlay_public_check_failing 1\n", "/metrics")
	n.shell(onPeer + "flush ruleset")
	p.says("Strangers could fetch", "status")
	return p
}

// behindNAT expects no false alarm from a peer that cannot dial its own public address.
func behindNAT(n *imitation) *machine {
	n.nat = true
	p := joinedPeer(n, "--ipfs",
		fmt.Sprintf(`Addresses.AppendAnnounce=["/ip4/45.%d.0.1/tcp/4001"]`, n.machines+1))
	p.add("", newFile())
	p.says("Strangers could fetch", "status")
	return p
}

// gatewayAsProvider lets strangers reach only a proxy before the gateway, as a CDN would be.
func gatewayAsProvider(n *imitation) *machine {
	var p *machine
	var proxied atomic.Int64
	cdn := httptest.NewUnstartedServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		proxied.Add(1)
		r.Out.URL.Scheme, r.Out.URL.Host = "http", p.ip+":8080"
	}})
	testkit.Must(n.t, cdn.Listener.Close())
	var err error
	cdn.Listener, err = net.Listen("tcp", services+":443")
	testkit.Must(n.t, err)
	cdn.EnableHTTP2 = true
	cdn.StartTLS()
	n.t.Cleanup(cdn.Close)
	n.replaceFile("/etc/hosts", services+" example.com\n") // the host of the server's certificate
	n.env = append(n.env, "SSL_CERT_FILE="+writeFile(n.t, n.dir, "cert.pem",
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cdn.Certificate().Raw})))
	p = joinedPeer(n, "--gateway-public-url", "https://example.com")
	stranger := n.stranger()
	n.shell(fmt.Sprintf(`nft 'add rule ip net wall iifname %q oifname "peer*" reject'`, stranger.name))

	allowed, denied := p.add("", newFile())[0], p.add("", newFile())[0]
	p.must("deny", "add", denied)
	stranger.fetches(allowed)
	before := proxied.Load()
	_, err = stranger.rpc("block/stat?timeout=5s&arg=" + denied)
	if err == nil || proxied.Load() == before {
		n.t.Errorf("denied content: got %v after %d requests, want a refusal", err, proxied.Load()-before)
	}
	before = proxied.Load()
	if p.must("check", allowed); proxied.Load() == before {
		n.t.Error("check has not used the gateway")
	}
	return p
}

// restartDuringOutage expects the files of a folder after an outage and a crash.
func restartDuringOutage(n *imitation) *machine {
	p := joinedPeer(n)
	n.cutOff()
	cids := p.add("", newFolder(2000))
	p.says("Waiting: 1 announcement", "status")
	p.run.Kill()
	p.start()
	p.awaitReady()
	n.reconnect()
	p.await(func() error {
		if len(n.providers(cids[0])) == 0 {
			return errors.New("the first file is not announced")
		}
		_, err := p.request(http.MethodGet, "/pins/"+cids[1999]+"/announcements", nil)
		return err
	})
	return p
}

// versionDuringOutage uses a client of the DHT, because in the real network a lookup hardly ever
// asks the publisher itself.
func versionDuringOutage(n *imitation) *machine {
	p := joinedPeer(n, "--ipfs", "Routing.Type=autoclient")
	publish := func() (name, root string) {
		root = p.add("", newFile())[0]
		return p.post("/api/v0/name/publish?allow-offline=true&arg="+root, nil, "Name")[0], root
	}
	n.servers[2].resolves(publish())
	n.cutOff()
	p.hangUp()
	name, root := publish()
	p.says("Not yet published there: 1 name", "status")
	n.reconnect()
	n.servers[2].resolves(name, root)
	return p
}
