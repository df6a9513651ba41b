package boottest

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// This file has the steps that the tests of init, join and peers invite share.

const (
	readToken  = "sudo cat /etc/underlay/admin-token"
	readSecret = "sudo cat /etc/underlay/secret"
	// invocation prints a word that changes with each start of the service.
	invocation = "systemctl show --value -p InvocationID underlay"
	// noDropIns leaves the unit as the package has it.
	noDropIns = "sudo rm -r /etc/systemd/system/underlay.service.d\nsudo systemctl daemon-reload"

	networkQuestion = "Join the public IPFS network? [y/n]"
	ticketPrompt    = "Paste the ticket"
	ticketPattern   = `underlay-ticket-[\w-]+`
	twoMembers      = "two members tolerate no failure"
	// unpinned is the CID of a file that no test adds.
	unpinned = "QmY9cxiHqTFoWamkQVkpmmqzBrY3hCBEL2XNu3NtX74Fuu"
)

// installHosts boots the hosts 10.0.0.1 and up, and installs the package on them.
func installHosts(t *testing.T, count int) (hosts []host) {
	t.Helper()
	need(t)
	for n := 1; n <= count; n++ {
		hosts = append(hosts, bootHost(t, n, fmt.Sprint("host-", n)))
	}
	for _, h := range hosts {
		h.awaitBoot()
		h.quietly("sudo apt install ./underlay_*_amd64.deb")
	}
	return hosts
}

// bootLaptop boots a machine without the package.
func bootLaptop(t *testing.T) host {
	t.Helper()
	h := bootHost(t, 9, "laptop")
	h.awaitBoot()
	return h
}

// word runs a script that prints one word, and returns that.
func (h host) word(script string) string {
	h.t.Helper()
	return strings.TrimSpace(h.sh(script))
}

// shows checks that an output has all phrases, wherever its lines are broken.
func shows(t *testing.T, out string, phrases ...string) {
	t.Helper()
	for _, phrase := range phrases {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), phrase) {
			t.Errorf("%q is missing in:\n%s", phrase, out)
		}
	}
}

// lacks is the opposite of shows.
func lacks(t *testing.T, out string, phrases ...string) {
	t.Helper()
	for _, phrase := range phrases {
		if strings.Contains(strings.Join(strings.Fields(out), " "), phrase) {
			t.Errorf("%q must not be in:\n%s", phrase, out)
		}
	}
}

// printed returns the first match of a pattern in an output, or its last group.
func printed(t *testing.T, out, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(out)
	if found == nil {
		t.Fatalf("nothing matches %q in:\n%s", pattern, out)
	}
	return strings.TrimSpace(found[len(found)-1])
}

// addresses are those that init and join print.
type addresses struct{ gateway, api string }

func addressesIn(t *testing.T, out string) addresses {
	t.Helper()
	return addresses{printed(t, out, `Gateway +(http\S+)`), printed(t, out, `APIs +(http\S+)`)}
}

// tokenBy runs the printed command that shows the admin token.
func (h host) tokenBy(out string) string {
	h.t.Helper()
	return h.word(printed(h.t, out, `Admin token +(.*?)  `))
}

// upload adds a text through an API, and returns its CID.
func (h host) upload(api, token, text string) string {
	h.t.Helper()
	return h.word(fmt.Sprintf("set -o pipefail; echo %q | curl -fsS -H 'Authorization: Bearer %s' "+
		"-F file=@- %s/api/v0/add | jq -r .Hash", text, token, api))
}

// answers checks the status of a request, which is given as arguments of curl.
func (h host) answers(status int, request string) {
	h.t.Helper()
	got := h.word("curl -sS -o /dev/null -w '%{http_code}' " + request)
	if got != fmt.Sprint(status) {
		h.t.Errorf("curl %s on %s: got %s, want %d", request, h.id, got, status)
	}
}

// use does what an application does, and checks that strangers get only the pin. It returns the CID
// of the text.
func (h host) use(at addresses, token, text string) string {
	h.t.Helper()
	h.answers(401, "-F file=@/etc/hostname "+at.api+"/api/v0/add")
	cid := h.upload(at.api, token, text)
	h.reads(at.gateway, cid, text)
	h.answers(403, at.gateway+"/ipfs/"+unpinned)
	return cid
}

// reads waits until a gateway returns a text.
func (h host) reads(gateway, cid, text string) {
	h.t.Helper()
	h.await("curl -fsS "+gateway+"/ipfs/"+cid, text)
}

// opensConsole opens the printed tunnel, and signs in at the printed address.
func (h host) opensConsole(out, token, peer string) {
	h.t.Helper()
	interrupt := h.terminal(printed(h.t, out, `ssh -N .*`))
	// The certificate of 127.0.0.1 is self-signed, if there is one.
	console := "--insecure --location " + printed(h.t, out, `Console +(http\S+)`)
	h.await("curl -fsS -u :"+token+" "+console, peer)
	interrupt()
}

// invites makes another host join with one line, and returns the output of join.
func (h host) invites(other host) string {
	h.t.Helper()
	return h.sh(fmt.Sprintf("set -o pipefail\n"+
		"sudo underlay peers invite -q %s | ssh %[1]s sudo underlay join", other.addr))
}

// repeats runs a command that has succeeded before, and checks that it changes nothing.
func (h host) repeats(command string) string {
	h.t.Helper()
	const everything = invocation + "\nsudo find /etc/underlay -type f -exec sha256sum {} + | sort"
	before := h.quietly(everything)
	out := h.sh(command)
	if after := h.quietly(everything); after != before {
		h.t.Errorf("repeating %s has restarted the peer or changed files, from\n%sto\n%s", command,
			before, after)
	}
	return out
}

// quietly is sh without a log.
func (h host) quietly(script string) string {
	h.t.Helper()
	out, err := h.try(script)
	h.check(err)
	return out
}

// awaitVoters waits until each host sees as many healthy voters as there are hosts, and no others.
func awaitVoters(hosts ...host) {
	for _, h := range hosts {
		h.t.Helper()
		h.await(`sudo underlay status --json | jq -c '[.peers[] | .voter and .error == null]'`,
			"[true"+strings.Repeat(",true", len(hosts)-1)+"]")
	}
}
