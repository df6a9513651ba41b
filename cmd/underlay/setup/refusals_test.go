package setup

import (
	"net"
	"os"
	"strings"
	"testing"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/runfile"
)

type refusal struct {
	prepare func(*machine) // may be nil
	stdin   string
	args    string
	says    string
}

// checkRefusals checks that each command names its conflict, and changes nothing.
func checkRefusals(t *testing.T, fresh func(*testing.T) *machine, all map[string]refusal) {
	for name, c := range all {
		t.Run(name, func(t *testing.T) {
			m := fresh(t)
			if c.prepare != nil {
				c.prepare(m)
			}
			m.unchanged(func() {
				stdout, stderr, code := m.run(c.stdin, strings.Fields(c.args)...)
				if code != cli.ExitUsage || stdout != "" {
					t.Errorf("the exit code is %d, and the output %q", code, stdout)
				}
				says(t, stderr, c.says)
				if strings.Count(stderr, ticketPrefix) > strings.Count(stderr, ticketPrefix+`"`) {
					t.Errorf("the error shows the ticket: %s", stderr)
				}
			})
		})
	}
}

func adds(lines string) func(*machine) {
	return func(m *machine) { m.write("etc/underlay.yaml", m.read("etc/underlay.yaml")+lines+"\n") }
}

func writes(name, text string) func(*machine) { return func(m *machine) { m.write(name, text) } }

func emptyMachine(t *testing.T) *machine { return newMachine(t, "") }

func TestInitRefuses(t *testing.T) {
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	const private, https = "init --public-network=false", " --gateway-tls-listen=127.0.0.1:0 --domain="
	const own = " --cluster-announce=" + hostB
	checkRefusals(t, emptyMachine, map[string]refusal{
		"no answer":        {nil, "", "init", "--public-network=false"},
		"a script's line":  {nil, "apt update\ny\n", "init", "--public-network=false"},
		"terms unanswered": {nil, "", private + https + "a.example.org", "--accept-terms"},
		"terms refused":    {nil, "n\n", private + https + "a.example.org", "leave out --domain"},
		"an address":       {nil, "", private + https + "192.0.2.1", "must be a host name"},
		"an empty domain":  {nil, "", private + https, "must be a host name"},
		"no hosts":         {nil, "", private + " --peers=", "--peers is empty"},
		"a host twice":     {nil, "", private + own + " --peers=" + hostB + "," + hostB, "twice"},
		"only the others":  {nil, "", private + " --peers=" + hostB, "none of " + hostB + " is this one"},
		"another peer":     {nil, "", private + " --api=http://127.0.0.1:1", "files of this machine"},
		"a bad value":      {nil, "", private + " --cluster-voters=4", "cluster.voters"},
		"a broken file":    {adds("gateway: ["), "", private, "underlay.yaml"},
		"another network":  {adds("public_network: true"), "", private, "underlay.yaml line 9"},
		"another URL": {adds("gateway.public_url: https://b.example.org"), "",
			private + https + "a.example.org", "gateway.public_url"},
		"other hosts": {adds("cluster.peers: [" + hostD + "]"), "", private + " --peers=" + threeHosts,
			"cluster.peers"},
		"a variable": {func(m *machine) {
			adds("public_network: true")(m)
			m.env["UNDERLAY_PUBLIC_NETWORK"] = "false"
		}, "", "init", "environment variable UNDERLAY_PUBLIC_NETWORK"},
		"an empty secret": {writes("etc/secret", ""), "", private, "is empty"},
		"a short secret":  {writes("etc/secret", "abc"), "", private, "64 hexadecimal digits"},
		"a short token":   {nil, "", private + " --api-admin-token=abc", "at least 32 characters"},
		"a missing file":  {adds("gateway.landing_page: /nonexistent"), "", private, "landing_page"},
		"a busy port": {nil, "", private + " --gateway-acme-directory=https://ca.example.org " +
			"--gateway-tls-listen=" + busy.Addr().String(), "another program listens"},
		"a running cluster": {nil, "", private + own + " --peers=" + hostB + "," + busy.Addr().String(),
			`returns by "underlay join"`},
		"a peer by hand": {func(m *machine) {
			m.write("etc/secret", string(newSecret()))
			m.hasRun(m.secret())
		}, "", private, "have not set up"},
		"a peer of 0.1": {writes("data/cluster/log/meta", ""), "", private, "have not set up"},
		"kubo's data":   {writes("data/ipfs/config", "{}"), "", private, "is not empty"},
		"other data":    {writes("data/photos/1.jpg", ""), "", private, `it has "photos"`},
	})
}

func TestInitRefusesOnAMember(t *testing.T) {
	member := func(t *testing.T) *machine { return newMember(t, "", "--peers", threeHosts) }
	checkRefusals(t, member, map[string]refusal{
		"a further host":  {nil, "", "init --peers=" + threeHosts + "," + hostD, "peers invite HOST"},
		"another network": {nil, "", "init --public-network", "public_network"},
		"swapped data": {func(m *machine) { m.hasRun(string(newSecret())) }, "", "init",
			"of another cluster"},
		"a lost token": {func(m *machine) { m.must(os.Remove(m.path("etc/admin-token"))) }, "", "init",
			"a new token would differ"},
		"damaged data": {writes("data/cluster/secrets.json", "{"), "", "init", "is damaged"},
		"nothing left": {func(m *machine) {
			m.must(os.RemoveAll(m.path("data")))
			m.must(os.Remove(m.path("etc/secret")))
		}, "", "init", `returns by "underlay join"`},
	})
}

func TestJoinRefuses(t *testing.T) {
	text := newMember(t, "").invite(hostB)
	changed := func(change func(*ticket)) string {
		one, err := parseTicket(text)
		if err != nil {
			t.Fatal(err)
		}
		change(&one)
		return one.encode()
	}
	other := string(newSecret())
	checkRefusals(t, emptyMachine, map[string]refusal{
		"no ticket":       {nil, "", "join", "not a ticket"},
		"no file":         {nil, "", "join /nonexistent", "/nonexistent"},
		"as an argument":  {nil, "", "join " + text, "can see a command line"},
		"cut off":         {nil, text[:len(text)-6], "join", "incomplete or damaged"},
		"a lost letter":   {nil, text[:90] + text[91:], "join", "incomplete or damaged"},
		"a newer setting": {nil, changed(func(t *ticket) { t.Settings += "x: 1\n" }), "join", "another release"},
		"a host's setting": {nil, changed(func(t *ticket) { t.Settings += "data_dir: /etc\n" }), "join",
			"another release"},
		"a further file": {nil, changed(func(t *ticket) { t.Files["../x"] = []byte("x") }), "join",
			"another release"},
		"another secret":  {writes("etc/secret", other), text, "join", "is never replaced"},
		"an inline one":   {adds("cluster.secret: " + other), text, "join", "is never replaced"},
		"another token":   {writes("etc/admin-token", other), text, "join", "is never replaced"},
		"a swarm key":     {writes("data/ipfs/swarm.key", other), text, "join", "is never replaced"},
		"another network": {adds("public_network: true"), text, "join", "public_network"},
		"an open gateway": {adds("gateway.without_key: everything"), text, "join", "gateway.without_key"},
		"an extra rule":   {adds("gateway.allowed_addresses: [10.0.0.0/8]"), text, "join", "allowed_addresses"},
		"a flag":          {nil, text, "join --public-network", "flag --public-network and the ticket"},
		"would found":     {adds("cluster.bootstrap_expect: 1"), text, "join", "cluster.bootstrap_expect"},
		"a peer by hand":  {func(m *machine) { m.hasRun(other) }, text, "join", "missed a change"},
		"after init": {func(m *machine) { m.ok("n", "init"); m.hasRun(m.secret()) }, text, "join",
			"of another cluster"},
	})
}

func TestInviteRefuses(t *testing.T) {
	const invite = "invite " + hostB
	checkRefusals(t, func(t *testing.T) *machine { return newMember(t, "") }, map[string]refusal{
		"never run":   {func(m *machine) { m.must(os.RemoveAll(m.path("data"))) }, "", invite, "no peer has run"},
		"no settings": {func(m *machine) { m.must(os.RemoveAll(m.path("etc"))) }, "", invite, "does not exist"},
		"itself":      {nil, "", "invite 127.0.0.1:1", "is this host"},
		"its own name": {func(m *machine) { m.edit("cluster.listen: 127.0.0.1:0", "cluster.listen: :7") },
			"", "invite 127.0.1.1", "is this host"},
		"other flags": {func(m *machine) {
			running := m.settings()
			running.Gateway.WithoutKey = "nothing"
			entry, err := runfile.Announce(runfile.Dirs(m.lookup)[0], runfile.Peer{API: "http://" + hostD,
				DataDir: running.DataDir, Shared: running.SharedDigest()})
			m.must(err)
			m.t.Cleanup(func() { m.must(entry.Close()) })
		}, "", invite, "the running peer has other settings"},
		"a URL":    {nil, "", "invite http://10.0.0.4", "is not an address"},
		"a search": {nil, "", "invite dns:peers.example.org:9096", "is not an address"},
		"an edge":  {adds("cluster.edge: true\ncluster.peers: [" + hostC + "]"), "", invite, "an edge"},
		"a stack":  {adds("cluster.genesis: ssm:/a"), "", invite, "the stack"},
		"a variable": {func(m *machine) { m.env["UNDERLAY_CLUSTER_PEERS"] = hostC }, "", invite,
			"cannot change the environment variable"},
		"one line": {adds("cluster: {peers: [" + hostC + "], voters: 3}"), "", invite, "a line of its own"},
	})
}

func TestOneCommandAtATime(t *testing.T) {
	m := newMachine(t, "")
	unlock, err := lockNear(m.path("etc/underlay.yaml"))
	m.must(err)
	defer unlock()
	m.unchanged(func() {
		_, stderr, _ := m.run("n", "init")
		says(t, stderr, "another command is changing")
	})
}
