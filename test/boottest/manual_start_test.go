package boottest

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/testkit"
)

// This file follows start.md, and the steps by hand in install.md.

// readSection reads the part of a page below a heading of the second level.
func readSection(t *testing.T, name, heading string) *docs.Page {
	t.Helper()
	_, text, _ := strings.Cut(string(testkit.ReadFile(t, filepath.Join(root, name))), "## "+heading)
	text, _, _ = strings.Cut(text, "\n## ")
	return docs.ParsePage(t, name, text)
}

// readWithout reads a page without one of its sections.
func readWithout(t *testing.T, name, heading string) *docs.Page {
	t.Helper()
	text := string(testkit.ReadFile(t, filepath.Join(root, name)))
	before, section, _ := strings.Cut(text, "## "+heading)
	_, after, _ := strings.Cut(section, "\n## ")
	return docs.ParsePage(t, name, before+after)
}

// compare checks that a block of a page has printed the output that the page shows below it.
func (m *manual) compare(p *docs.Page, block, out string) {
	m.t.Helper()
	for _, step := range p.Steps() {
		if step.Block == block && !step.Matches(out) {
			m.t.Errorf("%s prints\n%s\nbut the page shows\n%s", block, out, step.Output)
		}
	}
}

func (m *manual) install(p *docs.Page) {
	p.Skip("the test has done so", "make package", "underlay dev")
	for _, h := range m.hosts {
		h.quietly(p.Take("apt install"))
		h.sh("sudo cp -a /etc/underlay /root/before\necho a picture >picture.jpg")
		// Another host takes the part of a public node.
		h.add("/etc/systemd/system/underlay.service.d/drain.conf",
			"Environment=UNDERLAY_API_DIAL_NETWORKS=10.0.0.0/24")
	}
}

// startOver returns hosts to their state after the installation.
func startOver(hosts ...host) {
	for _, h := range hosts {
		h.sh(likeNew + "\nsudo rm -f " + lowPorts)
	}
}

func (m *manual) byHand(p *docs.Page) {
	p.Skip("it is only the name of a command", "init --peers")
	secret := m.laptop.word(p.Take("openssl rand"))
	for _, h := range m.hosts {
		h.typing(secret, p.Take("tee /etc/underlay/secret"))
		h.add("/etc/underlay/underlay.yaml", p.Take("cluster:")+"\npublic_network: false")
		h.sh("sudo systemctl daemon-reload\n" + p.Take("systemctl enable"))
	}
	m.whole()
	h := m.hosts[0]
	h.fails("underlay add picture.jpg", "with sudo")
	cid := h.word("sudo underlay add --quiet picture.jpg")
	m.laptop.reads("http://10.0.0.2:8080", cid, "a picture")

	token := m.giveToken(p, "admin")
	h.fails("underlay status", "token")
	m.laptop.await("curl -fsSL -u :"+token+" http://10.0.0.1:9095/ui/", h.id)
	for _, item := range p.Rest() {
		h.follows(item)
	}
	startOver(m.hosts...)
}

func (m *manual) oneHost(p *docs.Page) {
	h, command := m.hosts[0], p.Take("underlay init")
	out := h.answering(networkQuestion, "n", command)
	m.compare(p, command, out)
	command = p.Take("underlay add")
	added := h.sh(command)
	m.compare(p, command, added)
	m.cid = printed(m.t, added, `added (\w+)`)
	m.laptop.reads("http://10.0.0.1:8080", m.cid, "a picture")

	// The settings name pebble, in the place of Let's Encrypt.
	m.laptop.add("/etc/hosts", "10.0.0.1 "+domain)
	m.laptop.sh(makeAuthority + "\nscp authority.pem 10.0.0.1:")
	startAuthority(m.laptop)
	h.sh("sudo cp authority.pem /etc/underlay")
	h.add("/etc/underlay/underlay.yaml", "gateway.acme_directory: "+authority+
		"\ngateway.acme_roots_file: /etc/underlay/authority.pem")
	h.sh(p.Take("init --domain"))
	m.laptop.reads("https://"+domain, m.cid, "a picture")
	m.laptop.upload("https://"+domain+":9095", h.tokenBy(out), "over HTTPS")
	startOver(h)
}

func (m *manual) threeHosts(p *docs.Page) {
	h := m.hosts[0]
	ticket := printed(m.t, h.answering(networkQuestion, "n", p.Take("init --peers")), ticketPattern)
	for _, other := range m.hosts[1:] {
		other.answering(ticketPrompt, ticket, p.Take("underlay join"))
	}
	m.whole()
	h.await(p.Take("underlay status"), "1 peer may be lost")
	h.sh(p.Take("systemctl status"))
	h.sh(p.Take("underlay add"))

	h.fails("underlay status", "token")
	h.sh(p.Take("export UNDERLAY_TOKEN") + "\nunderlay status")
	token := h.word(readToken)
	m.laptop.sh("UNDERLAY_API=http://10.0.0.1:9095 UNDERLAY_TOKEN=" + token + " underlay status")
	interrupt := m.laptop.terminal(p.Take("ssh -N"))
	m.laptop.await("curl -fsSL -u :"+token+" http://localhost:9095/ui/", h.id)
	m.laptop.await("curl -fsSL http://localhost:8080/ipfs/"+m.cid, "a picture")
	interrupt()
}

func (m *manual) furtherHost(p *docs.Page) {
	h := bootHost(m.t, 4, "host-4")
	h.awaitBoot()
	h.quietly(p.Take("apt install"))
	ticket := printed(m.t, m.hosts[0].sh(p.Take("peers invite")), ticketPattern)
	h.answering(ticketPrompt, ticket, p.Take("underlay join"))
	h.await("sudo underlay pin ls", m.cid)
	m.hosts[0].await("sudo underlay status", h.id)
	for _, item := range p.Rest() {
		m.hosts[0].follows(item)
	}
}
