package boottest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/itest"
)

// TestInitOneHost sets up one host at a terminal, and uses it from another machine as init says.
func TestInitOneHost(t *testing.T) {
	h, laptop := installHosts(t, 1)[0], bootLaptop(t)
	h.sh(noDropIns)
	h.fails("underlay init", "sudo")
	h.fails("sudo underlay init </dev/null", "--public-network=false")
	out := h.answering(networkQuestion, "n", "sudo underlay init")
	shows(t, out, "cluster of 1 member", "outside the public IPFS network", "without TLS")

	at, token := addressesIn(t, out), h.tokenBy(out)
	lacks(t, out, token, h.word(readSecret))
	cid := laptop.use(at, token, "from the laptop")
	laptop.opensConsole(out, token, h.id)
	h.fails("cat /etc/underlay/secret", "Permission denied")
	h.fails("cat /etc/underlay/admin-token", "Permission denied")
	h.repeats("sudo underlay init </dev/null")

	h.reboot()
	laptop.reads(at.gateway, cid, "from the laptop")
	h.await("sudo underlay status", h.id)
	laptop.use(at, token, "after the reboot")
}

// TestInitThreeHosts founds a cluster of three with one ticket.
func TestInitThreeHosts(t *testing.T) {
	hosts := installHosts(t, 3)
	const command = "sudo underlay init --peers 10.0.0.1,10.0.0.2,10.0.0.3"
	out := hosts[0].answering(networkQuestion, "n", command)
	shows(t, out, "waits for 10.0.0.2:9096 and 10.0.0.3:9096", "Keep it like a root password")
	ticket, token := printed(t, out, ticketPattern), hosts[0].tokenBy(out)
	hosts[1].fails(command+" --public-network=false", "a peer runs at 10.0.0.1:9096 already")

	out = hosts[1].answering(ticketPrompt, ticket, "sudo underlay join")
	shows(t, out, "waits for 10.0.0.3:9096")
	lacks(t, out, ticket)
	second := addressesIn(t, out)
	hosts[2].sh("echo " + ticket + " >ticket.txt")
	out = hosts[2].sh("sudo underlay join ticket.txt")
	shows(t, out, "cluster of 3 members", "outside the public IPFS network")
	awaitVoters(hosts...)

	cid := hosts[0].use(addresses{addressesIn(t, out).gateway, second.api}, token, "for three")
	shows(t, hosts[0].repeats(command), "cluster of 3 members")
	hosts[1].repeats("echo " + ticket + " | sudo underlay join")
	loseData(hosts, token, cid)
}

// TestGrowOneHostToThree adds two hosts to a single one. Afterwards the first is not special.
func TestGrowOneHostToThree(t *testing.T) {
	hosts := installHosts(t, 3)
	first := hosts[0]
	out := first.sh("sudo underlay init --public-network=false")
	token, started := first.tokenBy(out), first.word(invocation)
	cid := hosts[2].use(addressesIn(t, out), token, "from the start")

	ticket := printed(t, first.sh("sudo underlay peers invite 10.0.0.2"), ticketPattern)
	shows(t, hosts[1].typing(ticket, "sudo underlay join"), "cluster of 2 members", twoMembers)
	awaitVoters(hosts[:2]...)
	secret := printed(t, first.sh("sudo underlay secret rotate"), `\b[0-9a-f]{64}\b`)
	out = first.invites(hosts[2])
	shows(t, out, "cluster of 3 members")
	lacks(t, out, twoMembers)
	if got := hosts[2].word(readSecret); got != secret {
		t.Errorf("the new host has the secret %s, want the one in use, %s", got, secret)
	}
	awaitVoters(hosts...)
	if first.word(invocation) != started {
		t.Error("the first peer was restarted")
	}
	first.reads(addressesIn(t, out).gateway, cid, "from the start")

	for _, h := range hosts[:2] { // the last step of a rotation
		h.typing(secret, "sudo tee /etc/underlay/secret\nsudo systemctl reload underlay")
	}
	loseData(hosts, token, cid)
	loseSettings(hosts, token, cid)
}

const emptyData = "sudo systemctl stop underlay\nsudo find /var/lib/underlay -mindepth 1 -delete"

// loseData empties the data directory of the first host. It returns while it cannot reach the
// others, which is when it would found a second cluster.
func loseData(hosts []host, token, cid string) {
	h, t := hosts[0], hosts[0].t
	h.sh(emptyData)
	for _, other := range hosts[1:] {
		h.check(cut(h.id, other.addr))
	}
	h.sh("sudo systemctl start underlay")
	// A second cluster would answer with an empty list.
	pins := fmt.Sprintf("curl -fsS -m 5 -X POST -H 'Authorization: Bearer %s' "+
		"'http://127.0.0.1:9095/api/v0/pin/ls?type=recursive'", token)
	listPins := func() error {
		out, err := h.try(pins)
		if err == nil && !strings.Contains(out, cid) {
			t.Fatalf("%s has founded a second cluster, with the pins %s", h.id, out)
		}
		return err
	}
	itest.Eventually(t, waitTimeout, func() error {
		if listPins() == nil {
			t.Fatalf("%s lists the pins, although it reaches no member", h.id)
		}
		return h.says("underlay", "cannot reach peer yet")
	})
	h.sh("systemctl status underlay")
	h.answers(503, "http://127.0.0.1:8080/readyz")
	for _, other := range hosts[1:] {
		h.check(mend(h.id, other.addr))
	}
	itest.Eventually(t, waitTimeout, listPins)
	awaitVoters(hosts...)
	h.await("curl -fsS -o /dev/null http://127.0.0.1:8080/ipfs/"+cid, "")
}

// loseSettings returns two hosts to their cluster by join: one has lost everything, and the other
// only its settings, while its peer runs.
func loseSettings(hosts []host, token, cid string) {
	t, member := hosts[0].t, hosts[2]
	for i, loss := range []string{emptyData, ""} {
		h := hosts[i]
		h.sh(loss + "\nsudo rm -r /etc/underlay")
		h.fails("sudo underlay init --public-network=false --peers 10.0.0.1,10.0.0.2,10.0.0.3",
			`"underlay join"`)
		h.sh("test ! -e /etc/underlay")
		out := member.invites(h)
		shows(t, out, "cluster of 3 members") // without its own earlier peer
		awaitVoters(hosts...)
		shows(t, h.sh("sudo underlay pin ls"), cid)
		member.use(addressesIn(t, out), token, "through "+h.id)
	}
}

// TestInitWithoutSystemd starts the peer with the commands that init prints.
func TestInitWithoutSystemd(t *testing.T) {
	h, laptop := installHosts(t, 1)[0], bootLaptop(t)
	h.sh(noDropIns + "\nsudo mv /run/systemd/system /run/systemd/hidden")
	out := h.sh("sudo underlay init --public-network=false --gateway-listen 0.0.0.0:80")
	shows(t, out, "No service runs this peer")
	start := printed(t, out, `(?s)start it yourself:(.*)Then`)
	h.sh("test ! -e /etc/systemd/system/underlay.service.d\n! systemctl is-enabled underlay")

	h.add("start", start)
	h.sh("setsid --fork bash -e start </dev/null >log 2>&1")
	h.await("sudo underlay status", h.id)
	listener := printed(t, h.sh("sudo ss -Hltnp 'sport = 80'"), `pid=(\d+)`)
	if user := h.word("stat -c %U:%G /proc/" + listener); user != "underlay:underlay" {
		t.Errorf("the peer runs as %s", user)
	}
	laptop.use(addressesIn(t, out), h.tokenBy(out), "without systemd")
	shows(t, h.sh("sudo underlay init"), "cluster of 1 member")
	h.sh("sudo underlay peers invite 10.0.0.2")
}

// TestInitWithServiceEnvironment checks that init reads the variables of the unit as the peer does.
// A peer that then fails to start is reported with its log.
func TestInitWithServiceEnvironment(t *testing.T) {
	h := installHosts(t, 1)[0]
	h.add("/etc/systemd/system/underlay.service.d/own.conf", `[Service]
Environment=UNDERLAY_GATEWAY_LISTEN=0.0.0.0:8081 UNDERLAY_S3_LISTEN=0.0.0.0:1 "OTHER=two words"
EnvironmentFile=/etc/default/underlay
InaccessiblePaths=/etc/underlay`)
	h.add("/etc/default/underlay", "UNDERLAY_S3_LISTEN=0.0.0.0:9000\nUNDERLAY_PUBLIC_NETWORK=false")
	h.fails("sudo underlay init </dev/null", "open /etc/underlay/underlay.yaml")

	h.sh("sudo sed -i /Inaccessible/d /etc/systemd/system/underlay.service.d/own.conf")
	out := h.sh("sudo underlay init </dev/null")
	shows(t, out, "cluster of 1 member", "10.0.0.1:8081", "10.0.0.1:9000", "outside the public")
	h.use(addressesIn(t, out), h.tokenBy(out), "at another port")
	h.answers(403, "http://10.0.0.1:9000/")
}
