package itest

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/underlay/underlay/test/testkit"
)

// internet is a network namespace that routes between hosts, each in a namespace of its own. The
// addresses look public, but there is no route out, and the test's own namespace stays unchanged.
type internet struct {
	t       testing.TB
	core    Namespace
	hosts   []*netHost
	forgets int // how often the firewall has forgotten its connections
}

// newInternet returns a network without hosts. Make all hosts before the cluster, so that they
// outlive it.
func newInternet(t testing.TB) *internet {
	t.Helper()
	testkit.Program(t, "nft", "nftables")
	in := &internet{t: t}
	in.core = in.newNamespace()
	in.shell(in.core, `nft 'add table inet net
		add chain inet net wall { type filter hook forward priority 0; }'`)
	return in
}

// newNamespace returns a namespace that forwards packets, and lasts until the test ends.
func (in *internet) newNamespace() Namespace {
	in.t.Helper()
	holder := exec.Command("sleep", "infinity")
	holder.SysProcAttr = &unix.SysProcAttr{Cloneflags: unix.CLONE_NEWNET, Pdeathsig: unix.SIGKILL}
	if err := holder.Start(); err != nil {
		in.t.Skipf("needs root for network namespaces: %v", err)
	}
	in.t.Cleanup(func() {
		_ = holder.Process.Kill() // fails if it has ended
		_ = holder.Wait()         // reports the signal
	})
	ns := Namespace(fmt.Sprintf("/proc/%d/ns/net", holder.Process.Pid))
	in.shell(ns, `ip link set lo up; cd /proc/sys/net; echo 1 >ipv4/ip_forward
		[ ! -d ipv6 ] || { echo 1 >ipv6/conf/all/forwarding; echo 0 >ipv6/conf/default/accept_dad; }`)
	return ns
}

// shell runs a script in a namespace.
func (in *internet) shell(ns Namespace, format string, args ...any) {
	in.t.Helper()
	script := fmt.Sprintf(format, args...)
	out, err := exec.Command("nsenter", "--net="+string(ns), "sh", "-ec", script).CombinedOutput()
	if err != nil {
		in.t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// forget silently drops the further packets of the open connections, like a firewall after its
// restart. An expression of nftables may select the packets. New connections work at once; the
// first packet of QUIC begins with the bits 1100.
func (in *internet) forget(match string) {
	in.forgets++
	in.shell(in.core, `nft 'flush chain inet net wall
		add rule inet net wall tcp flags & (syn | ack) == syn ct mark set %d
		add rule inet net wall udp length > 1200 @th,64,4 0xc ct mark set %[1]d
		add rule inet net wall meta l4proto { tcp, udp } %s ct mark != %[1]d drop'`, in.forgets, match)
}

// split rejects all packets between some hosts and the others, until heal.
func (in *internet) split(side ...*netHost) {
	var devices []string
	for _, h := range side {
		devices = append(devices, h.device())
	}
	in.shell(in.core, `nft 'add rule inet net wall iifname { %s } oifname != { %[1]s } reject
		add rule inet net wall iifname != { %[1]s } oifname { %[1]s } reject'`,
		strings.Join(devices, ", "))
}

func (in *internet) heal() { in.shell(in.core, "nft flush chain inet net wall") }

// uplink says how a host is connected. The zero value is a fast line with a public IPv4 address.
type uplink struct {
	router       routerKind
	ipv6, noIPv4 bool // only without a router
	line         lineQuality
}

// routerKind is the NAT in front of a host. All hosts behind one have the address 172.17.0.2.
type routerKind int

const (
	noRouter         routerKind = iota
	homeRouter                  // lets no connection in
	forwardingRouter            // forwards the ports 9096 and 4001, but only from outside
	dockerBridge                // forwards them from inside too (hairpin)
)

// netHost is a machine of an internet.
type netHost struct {
	uplink
	net    *internet
	number int
	moves  int       // changes of its address
	inside Namespace // runs the programs
	outer  Namespace // has the public addresses
}

func (in *internet) addHost(u uplink) *netHost {
	in.t.Helper()
	h := &netHost{uplink: u, net: in, number: len(in.hosts) + 1, outer: in.newNamespace()}
	in.hosts, h.inside = append(in.hosts, h), h.outer
	device := h.device()
	if u.line == (lineQuality{}) {
		in.shell(in.core, "ip link add %s type veth peer name eth0 netns %s", device, h.outer)
	} else {
		u.line.connect(in.t, openTunnel(in.t, in.core, device), openTunnel(in.t, h.outer, "eth0"))
	}
	if !u.noIPv4 {
		in.plug(h.outer, h.ip4(), in.core, device, fmt.Sprintf("45.%d.0.254", h.number), 24)
	}
	if u.ipv6 {
		in.plug(h.outer, h.ip6(), in.core, device, fmt.Sprintf("2a00:45:%d::fe", h.number), 64)
	}
	if u.router != noRouter {
		h.addRouter()
	}
	return h
}

// plug gives addresses to both ends of a line, and a default route to the host.
func (in *internet) plug(host Namespace, ip string, router Namespace, device, via string,
	bits int) {
	in.shell(router, "ip link set %s up; ip address add %s/%d dev %[1]s", device, via, bits)
	in.shell(host, "ip link set eth0 up; ip address add %s/%d dev eth0; ip route add default via %s",
		ip, bits, via)
}

func (h *netHost) addRouter() {
	n := h.net
	h.inside = n.newNamespace()
	n.shell(h.outer, `ip link add lan type veth peer name eth0 netns %s
		nft 'add table ip nat; add chain ip nat in { type nat hook prerouting priority -100; }
		add chain ip nat out { type nat hook postrouting priority 100; }
		add chain ip nat own { type filter hook input priority 0; policy drop; }'`, h.inside)
	n.plug(h.inside, "172.17.0.2", h.outer, "lan", "172.17.0.1", 16)
	if h.router == homeRouter {
		// Random ports keep two hosts from meeting by dialling each other at the same time.
		n.shell(h.outer, "nft add rule ip nat out ip saddr 172.17.0.2 masquerade fully-random")
		return
	}
	if h.router == forwardingRouter {
		n.shell(h.outer, "nft add rule ip nat in iifname lan accept")
	}
	n.shell(h.outer, `nft 'add rule ip nat out ip saddr 172.17.0.2 masquerade
		add rule ip nat in ip daddr 45.%d.0.0/24 meta l4proto { tcp, udp } %s'`, h.number,
		"th dport { 9096, 4001 } dnat to 172.17.0.2")
}

// device names the end of the host's line in the core.
func (h *netHost) device() string { return fmt.Sprint("host", h.number) }

func (h *netHost) ip4() string { return fmt.Sprintf("45.%d.0.%d", h.number, h.moves+1) }
func (h *netHost) ip6() string { return fmt.Sprintf("2a00:45:%d::1", h.number) }

// addrFor returns the public address at which another host dials this one's peer.
func (h *netHost) addrFor(other *netHost) string {
	if h.noIPv4 || other.noIPv4 && h.ipv6 {
		return net.JoinHostPort(h.ip6(), "9096")
	}
	return net.JoinHostPort(h.ip4(), "9096")
}

// changeAddress replaces the public IPv4 address of a host.
func (h *netHost) changeAddress() {
	h.moves++
	h.net.shell(h.outer, `ip -4 address flush dev eth0; ip address add %s/24 dev eth0
		ip route replace default via 45.%d.0.254`, h.ip4(), h.number)
}

// install moves a prepared peer to the host, where it listens on the default ports for other peers.
// From then on p.program runs there, and so do the requests of p.
func (h *netHost) install(p *Peer) {
	t := h.net.t
	script := fmt.Sprintf("#!/bin/sh\nexec nsenter --net=%s %q \"$@\"\n", h.inside,
		cmp.Or(p.program, Underlay(t)))
	p.program, p.dial = filepath.Join(p.dir, "on-host"), h.inside.Dial
	p.http = p.newClient()
	// A file that this process writes could be busy when it runs, because forks inherit it.
	write := exec.Command("install", os.Stdin.Name(), p.program)
	write.Stdin = strings.NewReader(script)
	if out, err := write.CombinedOutput(); err != nil {
		t.Fatalf("write %s: %v: %s", p.program, err, out)
	}
	changeSettings(t, p, func(s map[string]any) {
		delete(s["cluster"].(map[string]any), "listen")
		s["ipfs"] = map[string]any{"Swarm": map[string]any{"DisableNatPortMap": true}}
	})
}

// netCluster is a cluster with one peer on each host, in the same order.
type netCluster struct {
	*Cluster
	net      *internet
	founders int
}

// prepareOn prepares a peer for each uplink. The first ones found the cluster, and the others join.
// cluster.peers lists the public addresses of the founders.
func prepareOn(t testing.TB, founders int, uplinks ...uplink) *netCluster {
	t.Helper()
	n := newInternet(t)
	for _, u := range uplinks {
		n.addHost(u)
	}
	c := &netCluster{newCluster(t), n, founders}
	for i, h := range n.hosts {
		p := c.prepare(fmt.Sprint("peer", i+1))
		h.install(p)
		var addrs []string
		for _, founder := range n.hosts[:founders] {
			addrs = append(addrs, founder.addrFor(h))
		}
		changeSettings(t, p, func(s map[string]any) {
			set(s, "cluster", "peers", addrs)
			if i >= founders {
				set(s, "cluster", "bootstrap_expect", -1)
			}
		})
	}
	t.Cleanup(c.close)
	return c
}

// start starts the founders and then the others, and waits until all vote.
func (c *netCluster) start() {
	c.t.Helper()
	c.RestartReady(c.Peers[:c.founders]...)
	c.RestartReady(c.Peers[c.founders:]...)
	for _, p := range c.Peers {
		Eventually(c.t, 2*time.Minute, func() error {
			s, err := p.consensus()
			if p.ID = s.ID; err == nil && !s.Voter {
				err = fmt.Errorf("%s has no vote: %+v", p.Name, s)
			}
			return err
		})
	}
}
