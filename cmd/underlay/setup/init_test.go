package setup

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/config"
)

func TestInitWritesOrdinaryFiles(t *testing.T) {
	m := newMachine(t, "# My own comment.\nstorage.max: 1GB\n")
	m.edit(`listen: "127.0.0.1:0"`, `listen: "0.0.0.0:0"`)
	before := m.read("etc/underlay.yaml")
	out := m.ok("n\n", "init", "--name", "first")
	says(t, out, "Join the public IPFS network?", "underlay daemon --config "+m.path("etc/underlay.yaml"),
		"ssh -N -L", "cat "+m.path("etc/admin-token"), "gateway.without_key to everything", "without TLS",
		"outside the public IPFS network", `returns by "underlay join"`)
	c, text := m.settings(), m.read("etc/underlay.yaml")
	if c.PublicNetwork || c.Gateway.WithoutKey != "pins" || c.API.PublicHTTP || c.Name != "first" {
		t.Errorf("the settings are:\n%s", text)
	}
	says(t, text, "# Join the public IPFS network.", "defaults to false. public_network: false")
	if !strings.HasPrefix(text, before) {
		t.Errorf("the operator's lines have changed:\n%s", text)
	}
	if required, _ := c.FileFaults(); len(required) > 0 || len(c.SecretFiles()) != 2 {
		t.Errorf("the files %q have the faults %v", c.SecretFiles(), required)
	}
	for _, file := range c.SecretFiles() {
		content, _ := os.ReadFile(file)
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 ||
			strings.Contains(out+text, strings.TrimSpace(string(content))) {
			t.Errorf("others can learn the content of %s: %v", file, err)
		}
	}
}

// planFor returns the settings that init plans for the package's file. It needs no free port.
func planFor(t *testing.T, text, domain string) (config.Config, string) {
	h := &host{file: config.Document{Name: systemFile, Text: []byte(text)}, system: true,
		getenv: func(string) (string, bool) { return "", false }}
	h.conf, _ = h.file.Read(nil)
	p := newSetUpPlan(h)
	if domain != "" {
		p.takeDomain(domain)
	}
	p.takeDefaults()
	p.completeFirst()
	if err := p.refusal(); err != nil {
		t.Fatal(err)
	}
	return p.now, string(p.doc.Text)
}

// A host that has lost the package's file must get the same settings as a fresh one.
func TestInitKnowsThePackage(t *testing.T) {
	packaged, err := os.ReadFile("../../../deploy/package/underlay.yaml")
	script, scriptErr := os.ReadFile("../../../deploy/package/scripts/postinstall.sh")
	_, added, _ := strings.Cut(string(script), "'1a\\\n")
	added, _, found := strings.Cut(added, "'")
	if err != nil || scriptErr != nil || !found {
		t.Fatal("the package's settings are not found:", err, scriptErr)
	}
	installed := strings.ReplaceAll(added, "\\", "") + "\n" + string(packaged)
	for domain, ports := range map[string][]string{
		"":                 {"8080", "9095", "9094", "9097", "9098", "9096"},
		"ipfs.example.org": {"80", "443", "9095", "9094", "9097", "9098", "9096"},
	} {
		fresh, text := planFor(t, installed, domain)
		lost, _ := planFor(t, "", domain)
		for _, s := range config.Settings() {
			if !fresh.Agrees(lost, s.Path) {
				t.Errorf("%s differs without the package's file", s.Path)
			}
		}
		if strings.Contains(text, "fetch any content") {
			t.Errorf("a comment may be wrong now:\n%s", text)
		}
		var got []string
		for _, l := range fresh.Listeners() {
			got = append(got, portOf(l.Addr))
		}
		if https := domain != ""; !slices.Equal(got, ports) || hasLowPort(fresh) != https ||
			fresh.API.TLSAutomatic != https || domainOf(fresh) != domain {
			t.Errorf("for the domain %q the settings are:\n%s", domain, text)
		}
	}
}

func TestOnlyMissingAnswersAreAsked(t *testing.T) {
	const domain, other = "--domain=IPFS.example.org", "https://ca.example.org/dir"
	for name, c := range map[string]struct {
		stdin     string
		flags     []string
		public    bool
		authority string
	}{
		"both asked":     {"yes\ny\n", []string{domain}, true, letsEncrypt},
		"both by flags":  {"", []string{domain, "--public-network=false", "--accept-terms"}, false, letsEncrypt},
		"own authority":  {"N", []string{domain, "--gateway-acme-directory", other}, false, other},
		"the default on": {"", []string{domain, "--public-network", "--accept-terms"}, true, letsEncrypt},
	} {
		m := newMachine(t, "gateway.tls_listen: 127.0.0.1:0\n")
		out := m.ok(c.stdin, append([]string{"init"}, c.flags...)...)
		got := m.settings()
		if got.PublicNetwork != c.public || !got.IsSet("public_network") ||
			got.Gateway.ACMEDirectory.Bare() != c.authority || domainOf(got) != "ipfs.example.org" ||
			strings.Count(out, "[y/n]") != len(strings.Fields(c.stdin)) {
			t.Errorf("%s: the command says\n%s\nand writes\n%s", name, out, m.read("etc/underlay.yaml"))
		}
	}
}

// The peer may be started from another shell.
func TestVariablesOfTheShellAreWritten(t *testing.T) {
	member := newMember(t, "")
	for command, stdin := range map[string]string{"init": "", "join": member.invite(hostB)} {
		m := newMachine(t, "")
		clean := maps.Clone(m.env)
		m.env["UNDERLAY_PUBLIC_NETWORK"], m.env["UNDERLAY_CLUSTER_SECRET"] = "false", member.secret()
		m.ok(stdin, command)
		if m.env = clean; m.settings().PublicNetwork || m.secret() != member.secret() {
			t.Errorf("%s writes:\n%s", command, m.read("etc/underlay.yaml"))
		}
	}
}

func TestInitAddsADomainLater(t *testing.T) {
	m := newMember(t, "", "--peers", threeHosts)
	secret := m.secret()
	says(t, m.ok("y\n", "init", "--domain", "ipfs.example.org", "--gateway-tls-listen", "127.0.0.1:0"),
		"run the same command on each", "not in the ticket")
	if c := m.settings(); domainOf(c) == "" || !c.API.TLSAutomatic || m.secret() != secret {
		t.Errorf("the settings are:\n%s", m.read("etc/underlay.yaml"))
	}
}

// A restore needs a new cluster with the old secret.
func TestInitKeepsAGivenSecret(t *testing.T) {
	old := string(newSecret())
	for name, give := range map[string]func(*machine) []string{
		"in its place": func(m *machine) []string { m.write("etc/secret", old); return nil },
		"by a file": func(m *machine) []string {
			m.write("old", old)
			return []string{"--cluster-secret-file", m.path("old")}
		},
		"by a flag": func(*machine) []string { return []string{"--cluster-secret", old} },
	} {
		m := newMachine(t, "")
		m.ok("n", append([]string{"init"}, give(m)...)...)
		info, err := os.Stat(m.settings().Cluster.SecretFile)
		if err != nil || m.secret() != old || info.Mode().Perm() != 0o600 ||
			strings.Contains(m.read("etc/underlay.yaml"), old) {
			t.Errorf("%s: the secret is lost or open: %v", name, err)
		}
	}
}

// A new secret would become that of the whole cluster.
func TestInitTakesALostSecretFromTheData(t *testing.T) {
	m := newMember(t, "")
	secret := m.secret()
	m.must(os.Remove(m.path("etc/secret")))
	if m.ok("", "init"); m.secret() != secret {
		t.Error("the host has another secret")
	}
}

// Until a cluster has formed, init takes a corrected list, and join the ticket with that list.
func TestInitCorrectsThePeers(t *testing.T) {
	const typo = "127.0.0.1:1," + hostB + "," + hostD
	waits := func(m *machine) { m.hasRun(m.secret()); m.write("data/cluster/incomplete", "") }
	for name, c := range map[string]struct {
		state       func(*machine)
		peers, says string // says is empty if the list is accepted
	}{
		"never run":   {func(*machine) {}, threeHosts, ""},
		"waiting":     {waits, threeHosts, ""},
		"fewer hosts": {waits, "127.0.0.1:1," + hostB, ""},
		"only others": {waits, hostB + "," + hostC, "is this one"},
		"formed":      {func(m *machine) { m.hasRun(m.secret()) }, threeHosts, "peers invite"},
		"agreed": {func(m *machine) { waits(m); m.write("data/cluster/genesis.json", "{}") },
			threeHosts, "peers invite"},
		"damaged": {func(m *machine) { waits(m); m.write("data/cluster.damaged-1/log/meta", "") },
			threeHosts, "peers invite"},
	} {
		first := newMachine(t, "public_network: false\ncluster.announce: [127.0.0.1:1]\n")
		second := newMachine(t, "")
		second.ok(first.ok("", "init", "--peers", typo), "join")
		c.state(first)
		c.state(second)
		if c.says != "" {
			first.unchanged(func() {
				_, stderr, _ := first.run("", "init", "--peers", c.peers)
				says(t, stderr, c.says)
			})
			continue
		}
		second.ok(first.ok("", "init", "--peers", c.peers), "join")
		for _, m := range []*machine{first, second} {
			got := m.settings().Cluster
			if strings.Join(got.Peers, ",") != c.peers || got.BootstrapExpect != 0 {
				t.Errorf("%s: a host has the peers %q, and expects %d", name, got.Peers, got.BootstrapExpect)
			}
		}
	}
}
