package stock

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// This file imitates the public IPFS network, without a route out. Each node is a machine with a
// network namespace and a public-looking address. The test's own namespace routes between them.

const (
	// inNamespace is the environment variable of the process that runs in its own namespaces.
	inNamespace = "IN_TEST_NAMESPACES"
	// services is the address of the test's own servers.
	services = "45.250.0.1"
	// waitTimeout bounds each wait.
	waitTimeout = 2 * time.Minute
)

// imitation is a network of machines.
type imitation struct {
	t         testing.TB
	dir       string
	machines  int
	servers   []*machine // of the DHT
	bootstrap []string   // of the nodes that start next
	nat       bool       // the next machines are behind a NAT that does not loop back
	home      *machine   // the router of the next machines, if they are in a home
	env       []string   // of the programs that start next
}

// imitate returns an empty network. Outside of namespaces it runs the test again inside new ones,
// and returns nil.
func imitate(t testing.TB) *imitation {
	if os.Getuid() != 0 {
		t.Skip("needs root for network namespaces")
	}
	testkit.Program(t, "nft", "nftables")
	if os.Getenv(inNamespace) == "" {
		runInNamespaces(t)
		return nil
	}
	im := &imitation{t: t, dir: t.TempDir(), bootstrap: []string{}}
	im.env = []string{"HOME=" + im.dir, "XDG_RUNTIME_DIR=" + im.dir, "IPFS_TELEMETRY=off",
		"http_proxy=", "https_proxy=", "HTTP_PROXY=", "HTTPS_PROXY="}
	im.replaceFile("/etc/resolv.conf", "nameserver "+services+"\n") // it refuses at once
	im.shell(`ip link set lo up; ip addr add ` + services + `/32 dev lo
		echo 1 >/proc/sys/net/ipv4/ip_forward
		nft 'add table ip net; add chain ip net wall { type filter hook forward priority 0; }'`)
	return im
}

func runInNamespaces(t testing.TB) {
	itest.Underlay(t) // builds need the real network
	itest.Kubo(t)
	name := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	again := exec.Command("unshare", "--net", "--mount", os.Args[0], "-test.v")
	again.Env = append(os.Environ(), inNamespace+"=1")
	again.SysProcAttr = childAttributes()
	if _, measures := t.(*testing.B); measures {
		itest.ClusterService(t)
		itest.ClusterFollow(t)
		again.Args = append(again.Args, "-test.run=^$", "-test.bench="+name, "-test.benchtime=1x")
		again.Stdout, again.Stderr = os.Stdout, os.Stderr // a benchmark's log would be cut short
		testkit.Must(t, again.Run())
		return
	}
	again.Args = append(again.Args, "-test.run="+name)
	out, err := again.CombinedOutput()
	t.Logf("%s", out)
	testkit.Must(t, err)
}

func (im *imitation) shell(script string) {
	im.t.Helper()
	run(im.t, nil, "sh", "-ec", script)
}

// replaceFile hides a file of the system, for this test only.
func (im *imitation) replaceFile(path, content string) {
	im.shell("mount --bind " + writeFile(im.t, im.dir, filepath.Base(path), []byte(content)) + " " +
		path)
}

// cutOff stops all packets between the peers and the other machines, until reconnect.
func (im *imitation) cutOff() {
	im.shell(`nft 'add rule ip net wall iifname "peer*" oifname != "peer*" reject'
		nft 'add rule ip net wall iifname != "peer*" oifname "peer*" reject'`)
}

func (im *imitation) reconnect() { im.shell("nft flush chain ip net wall") }

// machine is a host with one IPFS node.
type machine struct {
	*imitation
	name, ip string
	dir      string
	api      string // URL of its RPC API, on its own loopback
	http     *http.Client
	command  []string // that starts the node
	run      *Process
}

// newMachine returns a host in a network of its own, because the DHT accepts only a few nodes of
// one /16.
func (im *imitation) newMachine(kind string) *machine {
	im.machines++
	name, network := fmt.Sprint(kind, im.machines), fmt.Sprintf("45.%d.0", im.machines)
	m := &machine{imitation: im, name: name, ip: network + ".1", dir: filepath.Join(im.dir, name)}
	if im.nat {
		network = fmt.Sprintf("10.0.%d", im.machines)
		im.shell(fmt.Sprintf(`nft 'add chain ip net in { type nat hook prerouting priority -100; }
			add chain ip net out { type nat hook postrouting priority 100; }
			add rule ip net in iifname != %q ip daddr %s dnat to %s.1
			add rule ip net out ip saddr %[3]s.1 snat to %[2]s'`, name, m.ip, network))
	}
	uplink := ""
	if im.home != nil {
		network, uplink = fmt.Sprint("192.168.", im.machines), "nsenter --net="+im.home.namespace()
		m.ip = network + ".1"
	}
	m.http = &http.Client{Timeout: 10 * time.Minute, Transport: &http.Transport{
		DialContext: itest.Namespace(m.namespace()).Dial, MaxIdleConnsPerHost: 16}}
	im.shell(strings.NewReplacer("NAME", name, "NET", network, "FILE", m.namespace(),
		"UPLINK", uplink).Replace(`
		touch FILE; unshare --net=FILE true
		UPLINK ip link add NAME type veth peer name eth0 netns FILE
		UPLINK ip addr add NET.2/30 dev NAME; UPLINK ip link set NAME up
		printf '%s\n' 'link set lo up' 'addr add NET.1/30 dev eth0' 'link set eth0 up' \
			'route add default via NET.2' | nsenter --net=FILE ip -batch -`))
	im.t.Cleanup(func() {
		if m.run != nil {
			m.run.Kill()
			m.run.showFailure(im.t)
		}
		testkit.Must(im.t, unix.Unmount(m.namespace(), unix.MNT_DETACH))
	})
	return m
}

// atHome puts the machines that start creates behind a new router. Its NAT forwards no port, and
// drops the packets of unknown connections.
func (im *imitation) atHome(start func()) {
	im.home = im.newMachine("router")
	run(im.t, nil, "nsenter", "--net="+im.home.namespace(), "sh", "-ec", `
		echo 1 >/proc/sys/net/ipv4/ip_forward
		nft 'add table ip home; add chain ip home out { type nat hook postrouting priority 100; }
			add rule ip home out oifname eth0 masquerade
			add chain ip home in { type filter hook input priority 0; policy drop; }'`)
	start()
	im.home = nil
}

func (m *machine) namespace() string { return m.dir + ".net" }

// spawn starts a program on the machine.
func (m *machine) spawn(log string, env []string, command ...string) *Process {
	return Start(m.t, m.dir+log, append(env, m.env...), "nsenter",
		append([]string{"--net=" + m.namespace()}, command...)...)
}

// start starts the node, or starts it again.
func (m *machine) start() { m.run = m.spawn(".log", []string{"IPFS_PATH=" + m.dir}, m.command...) }

// kubo starts a stock kubo with its defaults, except for the services of the real network and some
// settings.
func (im *imitation) kubo(settings map[string]any) *machine {
	m := im.newMachine("kubo")
	run(im.t, append([]string{"IPFS_PATH=" + m.dir}, im.env...), itest.Kubo(im.t), "init", "-e",
		"--profile=autoconf-off")
	raw, err := os.ReadFile(filepath.Join(m.dir, "config"))
	testkit.Must(im.t, err)
	var conf map[string]any
	testkit.Must(im.t, json.Unmarshal(raw, &conf))
	_, measures := im.t.(*testing.B)
	if !measures && !testkit.FaultMode() { // over UDP, it takes half a minute to notice a dead node
		conf["Swarm"].(map[string]any)["Transports"] = map[string]any{"Network": map[string]any{
			"QUIC": false, "WebTransport": false, "WebRTCDirect": false}}
	}
	for _, some := range []map[string]any{{"Bootstrap": im.bootstrap, "AutoTLS.Enabled": false,
		"Discovery.MDNS.Enabled": false, "Swarm.DisableNatPortMap": true,
		"Addresses.Gateway": "/ip4/0.0.0.0/tcp/8080"}, settings} {
		for key, value := range some {
			section, names := conf, strings.Split(key, ".")
			for _, name := range names[:len(names)-1] {
				section = section[name].(map[string]any)
			}
			section[names[len(names)-1]] = value
		}
	}
	raw, err = json.Marshal(conf)
	testkit.Must(im.t, err)
	writeFile(im.t, m.dir, "config", raw)
	m.api, m.command = "http://127.0.0.1:5001", []string{itest.Kubo(im.t), "daemon"}
	m.start()
	return m
}

// startDHT starts the servers of the DHT. The first is the bootstrapper, and the gateway of the
// second is a delegated router.
func (im *imitation) startDHT(servers int) {
	for range servers {
		m := im.kubo(map[string]any{"Routing.Type": "dhtserver"})
		if im.servers = append(im.servers, m); len(im.servers) == 1 {
			im.bootstrap = []string{"/ip4/" + m.ip + "/tcp/4001/p2p/" + m.id()}
		}
	}
	for _, m := range im.servers {
		m.awaitNodes(servers - 1)
	}
}

func (im *imitation) router() string { return "http://" + im.servers[1].ip + ":8080" }

// stranger starts a node that connects only to the providers that it finds. In so small a network,
// a client of the DHT is connected to everybody, and would get blocks that nobody has announced.
func (im *imitation) stranger() *machine {
	m := im.kubo(map[string]any{"Routing.Type": "delegated", "Bootstrap": []string{},
		"Routing.DelegatedRouters": []string{im.router()}, "Provide.Enabled": false})
	m.id()
	return m
}

// cluster starts some peers with their defaults, except for the services of the real network.
func (im *imitation) cluster(size int, flags ...string) (peers []*machine) {
	var founders []string
	for range size {
		peers = append(peers, im.newMachine("peer"))
		founders = append(founders, peers[len(peers)-1].ip+":9096")
	}
	if size > 1 {
		flags = append(flags, "--cluster-peers", strings.Join(founders, ","))
	}
	for _, p := range peers {
		p.startPeer(flags...)
	}
	for _, p := range peers {
		p.awaitReady()
	}
	return peers
}

func (m *machine) startPeer(flags ...string) {
	bootstrap, err := json.Marshal(m.bootstrap)
	testkit.Must(m.t, err)
	m.api = "http://127.0.0.1:9095"
	m.command = append([]string{itest.Underlay(m.t), "daemon", "--name", m.name, "--data-dir", m.dir,
		"--cluster-secret", strings.Repeat("ab", 32), "--gateway-listen", "0.0.0.0:8080",
		"--ipfs", "Bootstrap=" + string(bootstrap), "--ipfs", "Swarm.DisableNatPortMap=true"}, flags...)
	m.start()
}
