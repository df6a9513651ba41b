package setup

import (
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/fuzztest"
)

// manySettings has each kind of setting that must agree, and some that belong to one host.
const manySettings = `gateway.hosts: {a.example.org: subdomain}
gateway.allowed_origins: [https://app.example.org]
gateway.allowed_addresses: [10.1.0.0/16]
gateway.trusted_proxies: [10.0.0.9]
gateway.denylists: ["https://user:password@lists.example.org/a"]
gateway.purge_url: https://cdn.example.org/purge
access.oidc: {issuer: "https://id.example.org", client_id: underlay, groups: {staff: admin}}
cluster.replication_min: 2
cluster.replication_max: 3
s3.buckets: on-ipfs
cluster.tags: {zone: a}
storage.max: 1GB
`

func TestJoinAgreesWithTheMember(t *testing.T) {
	given := newMachine(t, "")
	given.write("oidc", "of the provider\n")
	given.write("purge", "of the CDN\n")
	member := newMember(t, manySettings, "--access-oidc-client-secret-file", given.path("oidc"),
		"--gateway-purge-token-file", given.path("purge"))
	member.edit("  Addresses:", "  Import: {CidVersion: 1}\n  Addresses:")
	member.write("data/ipfs/swarm.key", "/key/swarm/psk/1.0.0/\n/base16/\n"+string(newSecret())+"\n")
	member.write("data/denylists/own.deny", "")
	out := member.ok("", "invite", hostB)
	says(t, out, "Whoever holds it can read, change and delete everything",
		"ipfs.Addresses, "+member.path("data/denylists")+", cluster.announce, cluster.tags, storage.max")

	m := newMachine(t, "api.require_token: true\n")   // as the package leaves it
	says(t, m.ok(out, "join"), "tolerate no failure") // it finds the ticket in the whole output
	theirs, ours := member.settings(), m.settings()
	if !maps.Equal(theirs.Digests(), ours.Digests()) || ours.PublicNetwork || ours.API.PublicHTTP ||
		ours.Cluster.ReplicationMax != 3 || len(ours.Gateway.TrustedProxies) != 1 ||
		ours.Gateway.Denylists[0] != theirs.Gateway.Denylists[0] ||
		len(ours.IPFS) != 2 || len(ours.Cluster.Tags)+len(ours.Cluster.Announce) > 0 {
		t.Errorf("the new host has these settings:\n%s", m.read("etc/underlay.yaml"))
	}
	for _, name := range []string{"etc/secret", "etc/admin-token", "etc/oidc-secret", "etc/purge-token",
		"data/ipfs/swarm.key"} {
		if m.read(name) != member.read(name) {
			t.Errorf("%s differs", name)
		}
	}
	if info, err := os.Stat(m.path("etc/underlay.yaml")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("others can read the password of the denylist: %v", err)
	}
}

// The new host has no data from which it could learn that the cluster is private.
func TestTicketHasTheNetworkInUse(t *testing.T) {
	const key = "data/ipfs/swarm.key"
	for name, c := range map[string]struct {
		setting, file  string
		silent, public bool // silent: the ticket lacks the setting
	}{
		"the default":               {"", "data/denylists/.keep", false, true},
		"a member that was private": {"", "data/" + config.PrivateMarker, false, false},
		"a swarm key":               {"", key, false, false},
		"a silent ticket":           {"", key, true, false},
		"a swarm key and a setting": {"public_network: true", key, false, true},
	} {
		member, m := newMember(t, ""), newMachine(t, "")
		member.edit("public_network: false", c.setting)
		member.write(c.file, "content")
		one, err := parseTicket(member.invite(hostB))
		m.must(err)
		if c.silent {
			one.Settings = strings.Replace(one.Settings, "public_network: false\n", "", 1)
		}
		m.ok(one.encode(), "join")
		if got := m.settings(); got.PublicNetwork != c.public || !got.IsSet("public_network") {
			t.Errorf("%s: the new host has these settings:\n%s", name, m.read("etc/underlay.yaml"))
		}
	}
}

// A host that goes back to the previous release keeps private buckets only by the setting. One that
// has it from an earlier package can join members that lack it.
func TestJoinWithPrivateBucketsSpelledOut(t *testing.T) {
	const setting = "s3.buckets: private\n"
	for _, c := range [][2]string{{setting, ""}, {"", setting}} {
		m := newMachine(t, c[1])
		m.ok(newMember(t, c[0]).invite(hostB), "join")
		says(t, m.read("etc/underlay.yaml"), "s3.buckets: private")
	}
}

func TestNoHostWouldFoundASecondCluster(t *testing.T) {
	for name, c := range map[string]struct {
		flags   []string
		invited string
		peers   string
		expect  int
	}{
		"one host":           {nil, hostB, "127.0.0.1:1," + hostB, onlyJoins},
		"a fourth":           {[]string{"--peers", threeHosts}, hostD, threeHosts + "," + hostD, onlyJoins},
		"one of the first":   {[]string{"--peers", threeHosts}, hostB, threeHosts, 0},
		"a single one found": {[]string{"--peers", threeHosts, "--cluster-bootstrap-expect=1"}, hostB, threeHosts, onlyJoins},
	} {
		member, m := newMember(t, "", c.flags...), newMachine(t, "")
		m.ok(member.invite(c.invited), "join")
		for _, host := range []*machine{member, m} {
			if got := host.settings().Cluster; strings.Join(got.Peers, ",") != c.peers ||
				got.BootstrapExpect != c.expect {
				t.Errorf("%s: a host has the peers %q, and expects %d", name, got.Peers, got.BootstrapExpect)
			}
		}
	}
}

func TestTicketHasTheSecretInUse(t *testing.T) {
	member, m, rotated := newMember(t, ""), newMachine(t, ""), string(newSecret())
	old := member.secret()
	member.hasRun(rotated, old)
	out := member.ok("", "invite", hostB)
	says(t, out, "have an earlier secret")
	if m.ok(out, "join"); m.secret() != rotated || member.secret() != old {
		t.Error("the new host lacks the new secret, or the member's file was replaced")
	}
}

// A peer without settings for its secret has generated one, and has no admin token.
func TestInviteOnAPeerThatWasSetUpByHand(t *testing.T) {
	member, secret := newMachine(t, "cluster.announce: [127.0.0.1:1]\napi.trust_network: true\n"), newSecret()
	member.edit(`listen: "127.0.0.1:0"`, `listen: "0.0.0.0:0"`)
	member.hasRun(string(secret))
	out := member.ok("", "invite", hostB)
	says(t, out, "api.listen, api.trust_network")
	if got, _ := member.settings().Cluster.ReadSecret(); string(got) != string(secret) {
		t.Error("the secret would be lost with the data directory")
	}
	one, err := parseTicket(out)
	if err != nil || strings.Contains(one.Settings, "0.0.0.0") || len(one.Files) != 1 {
		t.Errorf("the ticket opens an API without a credential: %v\n%s", err, one.Settings)
	}
}

func TestTicketOpensNothingThatTheMemberGuards(t *testing.T) {
	for name, change := range map[string]func(*config.Config){
		"own certificate":     func(c *config.Config) { c.API.TLSCert = "cert.pem" },
		"client certificates": func(c *config.Config) { c.API.TLSAutomatic, c.API.TLSClientCA = true, "ca.pem" },
	} {
		c := newMember(t, "").settings()
		c.API.Listen, c.S3.Listen, c.Cluster.Listen = "0.0.0.0:9095", "0.0.0.0:9098", "10.0.0.1:7000"
		change(&c)
		one, _, err := newTicket(c, newSecret())
		if err != nil || strings.Contains(one.Settings, "0.0.0.0") || !strings.Contains(one.Settings, "]:7000") {
			t.Errorf("%s: %v\n%s", name, err, one.Settings)
		}
	}
}

// The key of a bucket may be in a file that only root reads, which a new host's settings are not.
func TestTicketNamesTheColdPlaceAsLeftOut(t *testing.T) {
	c := newMember(t, "").settings()
	c.Storage.Cold, c.Storage.S3Key, c.Storage.S3Secret = "s3://bucket/cold", "id", "secret"
	one, left, err := newTicket(c, newSecret())
	if err != nil || strings.Contains(one.Settings, "storage") {
		t.Errorf("%v\n%s", err, one.Settings)
	}
	says(t, strings.Join(left, " "), "storage.cold storage.s3_key storage.s3_secret")
}

func TestJoinAfterLosingOnlyTheSettings(t *testing.T) {
	member, m := newMember(t, ""), newMachine(t, "")
	m.hasRun(member.secret())
	if m.ok(member.invite(hostB), "join"); m.secret() != member.secret() {
		t.Error("the host has another secret")
	}
}

func TestRepeatingChangesNothing(t *testing.T) {
	first := newMember(t, "", "--peers", threeHosts)
	m := newMachine(t, "cluster.announce: ["+hostB+"]\n")
	ticket := first.ok("", "init", "--peers", threeHosts)
	m.ok(ticket, "join")
	m.hasRun(string(newSecret()), m.secret()) // rotated since
	first.invite(hostD)
	m.invite(hostD)
	first.edit("gateway.without_key: pins", "")
	m.write("etc/admin-token", string(newSecret()))
	first.unchanged(func() {
		first.ok("", "init", "--peers", threeHosts, "--public-network=false")
		first.ok("", "init")
		first.invite(hostD)
	})
	m.unchanged(func() { m.ok(ticket, "join") })
}

// The files are written one by one, and the settings last.
func TestRepeatingAfterAKill(t *testing.T) {
	ticket := newMember(t, "").invite(hostB)
	for stdin, command := range map[string]string{"n": "init", ticket: "join"} {
		for _, lost := range [][]string{nil, {"etc/secret"}, {"etc/admin-token"}} {
			m := newMachine(t, "")
			before := m.read("etc/underlay.yaml")
			m.ok(stdin, command)
			whole := m.tree()
			m.write("etc/underlay.yaml", before)
			for _, name := range lost {
				m.must(os.Remove(m.path(name)))
			}
			m.ok(stdin, command)
			for path, now := range m.tree() {
				generated := command == "init" && slices.Contains(lost, strings.TrimPrefix(path, m.dir+"/"))
				if now != whole[path] && !generated {
					t.Errorf("%s without %q: %s has become %s", command, lost, path, now)
				}
			}
		}
	}
}

func TestTicketSurvivesItsWay(t *testing.T) {
	for extra := range 12 { // base64 ends in one of three ways
		want := ticket{Settings: manySettings + "#qwertzuiop."[:extra]}
		text := want.encode()
		wrapped := text[:70] + "\r\n   " + text[70:]
		for _, form := range []string{wrapped, `{"ticket":"` + text + `","x":1}`,
			"Use " + text + ". Bye", "\x1b[200~" + text + "\x1b[201~", text + "\n\nThe end"} {
			if got, err := parseTicket(form); err != nil || got.Settings != want.Settings {
				t.Errorf("%q: %v", form, err)
			}
		}
	}
}

// No line of a slow paste may be left for the shell.
func TestPromptTakesAWholePaste(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, keys := io.Pipe()
		defer in.Close()
		go func() {
			for _, line := range []string{"\r", "one\r", "two\r", "three"} {
				if line == "one\r" {
					<-time.After(time.Minute) // the operator fetches the ticket
				}
				_, _ = io.WriteString(keys, line)
				<-time.After(pasteGap / 2)
			}
		}()
		if text, err := readPasted(t.Context(), in); text != "\rone\rtwo\rthree" || err != nil {
			t.Errorf("got %q and %v", text, err)
		}
	})
}

func FuzzTicket(f *testing.F) {
	fuzztest.Add(f, ticket{Settings: manySettings}.encode(), manySettings)
	f.Fuzz(func(t *testing.T, text, settings string) {
		if one, err := parseTicket(text); err == nil {
			_, _ = one.settings()
		}
		secret := map[string][]byte{secretFile().setting: newSecret()}
		if c, err := (ticket{Settings: settings, Files: secret}).settings(); err == nil &&
			(c.IsSet("data_dir") || len(c.Files()) > 0) {
			t.Errorf("a ticket names a place on this host: %q", settings)
		}
	})
}

func TestParseEnvironment(t *testing.T) {
	got, err := parseEnvironment("# UNDERLAY_A=1\nOTHER=\\\n UNDERLAY_B = two words \r\n" +
		"UNDERLAY_C=\"3\"\nUNDERLAY_D='{\"a\":\"\\n\"}'\nUNDERLAY_E=\n")
	want := map[string]string{"UNDERLAY_B": "two words", "UNDERLAY_C": "3", "UNDERLAY_D": `{"a":"\n"}`,
		"UNDERLAY_E": ""}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("got %q and %v", got, err)
	}
	for _, value := range []string{`"open`, `a\`, `"a\"b"`, `'a'b'`, `"`} {
		if _, err := parseEnvironment("UNDERLAY_A=" + value); err == nil {
			t.Errorf("%s is accepted", value)
		}
	}
}
