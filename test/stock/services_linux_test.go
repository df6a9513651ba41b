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
func joinedPeer(im *imitation, flags ...string) *machine {
	p := im.cluster(1, flags...)[0]
	p.awaitNodes(len(im.servers))
	p.shows(`"value":"public/`, "/backup")
	return p
}

func newMachineWithoutBootstrapper(im *imitation) *machine {
	old := joinedPeer(im)
	im.servers[0].run.Kill()
	// The new member must not meet the network through the node of the old one.
	im.shell(`nft 'add rule ip net wall iifname "peer*" oifname "peer*" th dport 4001 reject'`)
	p := im.newMachine("peer")
	p.startPeer("--cluster-peers", old.ip+":9096", "--cluster-bootstrap-expect=-1")
	p.awaitReady()
	p.awaitJoined()
	return p
}

func restoreWithoutBootstrapper(im *imitation) *machine {
	old, file := joinedPeer(im), filepath.Join(im.dir, "state.backup")
	old.must("backup", "--state-only", file)
	old.run.Kill()
	im.servers[0].run.Kill()
	p := im.cluster(1)[0]
	p.says("No peer is connected", "status")
	p.must("restore", "--take-over", file)
	return p
}

// routerAsWayIn uses a router with the routes below a path.
func routerAsWayIn(path string) func(*imitation) *machine {
	return func(im *imitation) *machine {
		im.servers[2].post("/api/v0/routing/provide?arg="+emptyFolder, nil, "")
		im.servers[0].run.Kill()
		return im.cluster(1, "--ipfs", fmt.Sprintf("Routing.DelegatedRouters=[%q]", im.router()+path))[0]
	}
}

const emptyFolder = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"

// otherClusterAsWayIn follows the remedy of the alert.
func otherClusterAsWayIn(im *imitation) *machine {
	other := joinedPeer(im)
	im.servers[0].run.Kill()
	p := im.cluster(1)[0]
	p.says("underlay peers bootstrap", "status")
	p.shows("underlay peers bootstrap", "/ui/")
	line := other.must("peers", "bootstrap")
	testkit.Must(im.t, json.Unmarshal([]byte(strings.TrimPrefix(line, "Bootstrap: ")), &im.bootstrap))
	p.run.Stop()
	p.startPeer()
	p.awaitReady()
	return p
}

// closedPort expects the peer to notice by itself that strangers cannot connect.
func closedPort(im *imitation) *machine {
	p := joinedPeer(im)
	p.add("", newFile())
	onPeer := "nsenter --net=" + p.namespace() + " nft "
	im.shell(onPeer + `'add table ip f; add chain ip f in { type filter hook input priority 0; }
		add rule ip f in ct state new th dport 4001 reject'`)
	p.says("strangers cannot fetch a pin", "status")
	p.shows("\nunderlay_public_check_failing 1\n", "/metrics")
	im.shell(onPeer + "flush ruleset")
	p.says("Strangers could fetch", "status")
	return p
}

// behindNAT expects no false alarm from a peer that cannot dial its own public address.
func behindNAT(im *imitation) *machine {
	im.nat = true
	p := joinedPeer(im, "--ipfs",
		fmt.Sprintf(`Addresses.AppendAnnounce=["/ip4/45.%d.0.1/tcp/4001"]`, im.machines+1))
	p.add("", newFile())
	p.says("Strangers could fetch", "status")
	return p
}

// gatewayAsProvider lets strangers reach only a proxy before the gateway, as a CDN would be.
func gatewayAsProvider(im *imitation) *machine {
	var p *machine
	var proxied atomic.Int64
	cdn := httptest.NewUnstartedServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		proxied.Add(1)
		r.Out.URL.Scheme, r.Out.URL.Host = "http", p.ip+":8080"
	}})
	testkit.Must(im.t, cdn.Listener.Close())
	var err error
	cdn.Listener, err = net.Listen("tcp", services+":443")
	testkit.Must(im.t, err)
	cdn.EnableHTTP2 = true
	cdn.StartTLS()
	im.t.Cleanup(cdn.Close)
	im.replaceFile("/etc/hosts", services+" example.com\n") // the host of the server's certificate
	im.env = append(im.env, "SSL_CERT_FILE="+writeFile(im.t, im.dir, "cert.pem",
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cdn.Certificate().Raw})))
	p = joinedPeer(im, "--gateway-public-url", "https://example.com")
	stranger := im.stranger()
	im.shell(fmt.Sprintf(`nft 'add rule ip net wall iifname %q oifname "peer*" reject'`,
		stranger.name))

	allowed, denied := p.add("", newFile())[0], p.add("", newFile())[0]
	p.must("deny", "add", denied)
	stranger.fetches(allowed)
	before := proxied.Load()
	_, err = stranger.rpc("block/stat?timeout=5s&arg=" + denied)
	if err == nil || proxied.Load() == before {
		im.t.Errorf("denied content: got %v after %d requests, want a refusal", err,
			proxied.Load()-before)
	}
	before = proxied.Load()
	if p.must("check", allowed); proxied.Load() == before {
		im.t.Error("check has not used the gateway")
	}
	return p
}

// restartDuringOutage expects the files of a folder after an outage and a crash.
func restartDuringOutage(im *imitation) *machine {
	p := joinedPeer(im)
	im.cutOff()
	cids := p.add("", newFolder(2000))
	p.says("Waiting: 1 announcement", "status")
	p.run.Kill()
	p.start()
	p.awaitReady()
	im.reconnect()
	p.await(func() error {
		if len(im.providers(cids[0])) == 0 {
			return errors.New("the first file is not announced")
		}
		_, err := p.request(http.MethodGet, "/pins/"+cids[1999]+"/announcements", nil)
		return err
	})
	return p
}

// versionDuringOutage uses a client of the DHT, because in the real network a lookup hardly ever
// asks the publisher itself.
func versionDuringOutage(im *imitation) *machine {
	p := joinedPeer(im, "--ipfs", "Routing.Type=autoclient")
	publish := func() (name, root string) {
		root = p.add("", newFile())[0]
		return p.post("/api/v0/name/publish?allow-offline=true&arg="+root, nil, "Name")[0], root
	}
	im.servers[2].resolves(publish())
	im.cutOff()
	p.hangUp()
	name, root := publish()
	p.says("Not yet published there: 1 name", "status")
	im.reconnect()
	im.servers[2].resolves(name, root)
	return p
}
