package boottest

import (
	"strings"
	"testing"

	"github.com/underlay/underlay/test/docs"
)

// destination is the directory for backups in backup.md.
const destination = "/mnt/underlay-backups/cluster"

// undoEdit removes the lines that `systemctl edit underlay` has added.
const undoEdit = `sudo rm /etc/systemd/system/underlay.service.d/override.conf
sudo systemctl daemon-reload`

// manual is the equipment of a reader: three hosts, and a laptop that also runs Prometheus.
type manual struct {
	t      *testing.T
	hosts  []host
	laptop host
	cid    string // of the picture that start.md adds
}

// TestManual follows the manual on fresh machines, with the commands of the pages themselves. Each
// command of a page is run, or skipped with a reason.
func TestManual(t *testing.T) {
	need(t)
	m := &manual{t: t, laptop: bootHost(t, 9, "laptop"),
		hosts: []host{bootHost(t, 1, "host-1"), bootHost(t, 2, "host-2"), bootHost(t, 3, "host-3")}}
	for _, h := range append(m.hosts, m.laptop) {
		h.await("systemctl is-active ssh", "active")
	}
	m.readme(docs.ReadPage(t, "README.md"))
	start := docs.ReadPage(t, "docs/start.md")
	m.install(start)
	m.byHand(readSection(t, "docs/operate/install.md", "Set up by hand"))
	m.oneHost(start)
	m.threeHosts(start) // the other pages use this cluster
	alerts := docs.ReadPage(t, "docs/operate/alerts.md")
	m.prometheus(alerts)
	backup := docs.ReadPage(t, "docs/operate/backup.md")
	m.otherDirectory(backup)
	m.backups(backup)
	m.runBook(alerts) // some of its commands need backups
	m.upgrade(readWithout(t, "docs/operate/upgrade.md", "Steps for your release"))
	repair := docs.ReadPage(t, "docs/operate/repair.md")
	m.foreignData(repair)
	m.lostMajority(repair)
	m.otherRepairs(repair)
	m.restore(backup)
	m.furtherHost(start)
}

// whole waits until every host sees three healthy voters.
func (m *manual) whole() {
	m.t.Helper()
	awaitVoters(m.hosts...)
}

// readme installs the package, and does the main job: it adds a file through one peer's API, and
// reads it through another peer's gateway.
func (m *manual) readme(p *docs.Page) {
	h := m.laptop
	p.Skip("it needs the source or the Internet", "git clone", "docker build")
	p.Skip("it only names a benchmark", "ipfs files write", "ipfs name publish")
	apt, _, _ := strings.Cut(p.Take("apt install"), "\nsudo dnf")
	h.sh(strings.Replace(apt, "./bin/", "./", 1))
	interrupt := h.terminal(p.Take("underlay dev"))
	h.await("sudo journalctl -u terminal", "gateway http")
	installed := strings.NewReplacer("bin/underlay", "underlay")
	examples := installed.Replace(p.Take("hello.txt") + "\n" + p.Take("api/v0/add"))
	if out := h.sh(examples); strings.Count(out, "Hello\n") != 2 || !strings.Contains(out, `"Hash"`) {
		m.t.Errorf("a peer or the endpoint does not serve the added file:\n%s", out)
	}
	for _, item := range p.Rest() {
		if strings.HasPrefix(item, "make ") {
			p.Skip("it needs the source", item)
			continue
		}
		h.follows(installed.Replace(item))
	}
	interrupt()
}

// giveToken generates the admin token or the metrics token, and restarts all peers with it.
func (m *manual) giveToken(p *docs.Page, kind string) string {
	token := strings.TrimSpace(m.laptop.sh(p.Take("openssl rand")))
	for _, h := range m.hosts {
		h.typing(token, p.Take("tee /etc/underlay/"+kind+"-token"))
		h.add("/etc/underlay/underlay.yaml", p.Take("api."+kind+"_token_file"))
		h.sh(p.Take("systemctl restart underlay"))
	}
	m.whole()
	return token
}

func (m *manual) prometheus(p *docs.Page) {
	token, h := m.giveToken(p, "metrics"), m.laptop
	h.sh("sudo systemctl unmask prometheus")
	h.typing(token, p.Take("scp "))
	h.sh(p.Take("promtool test"))
	h.sh(p.Take("restart prometheus"))
	h.await("curl -fsS 'http://127.0.0.1:9090/api/v1/query?query=sum(up)'", `"3"`)
	h.await("curl -fsS http://127.0.0.1:9090/api/v1/rules", "#no-leader")
	h.sh("sudo systemctl stop prometheus")
}

func (m *manual) runBook(p *docs.Page) {
	h := m.hosts[0]
	p.Skip("it is in another package", "iostat")
	p.Skip("it is only the name of a tool", "ipfs files")
	h.edit(p.Take("systemctl edit"), p.Take("OTEL_"))
	h.await("systemctl show -p Environment underlay", "OTEL_TRACES_EXPORTER=otlp")
	h.sh(undoEdit)

	spare := strings.TrimSpace(h.sh("echo spare | sudo underlay add --quiet -"))
	h.sh(strings.Replace(p.Take("pin rm"), "CID", spare, 1))
	// Without the public network, these can only report its absence.
	h.fails(strings.Replace(p.Take("check CID"), "CID", m.cid, 1), "public")
	h.fails(p.Take("peers bootstrap"), "public")
	h.fails(p.Take("rpc() {")+"\n"+p.Take("provide/stat"), "stats not available")
	h.fails(strings.Replace(p.Take("certs renew"), "HOST", "example.org", 1), "orders no certificates")
	h.fails(p.Take("backup stop"), "no job is running")
	h.fails(p.Take("cold rm STORE"), "no place has it")
	h.fails(p.Take("grep 'write failed'"), "") // none has failed

	h.sh("mkdir site\necho hello >site/index.html\nsudo underlay publish site")
	h.sh("sudo underlay mirror --name archive " + m.cid)
	mirror := strings.NewReplacer("NAME", "archive", "SOURCE", m.cid, "SIZE", "1GB")
	for _, command := range []string{"--max SIZE", "--source SOURCE", "mirrors rm"} {
		h.sh(mirror.Replace(p.Take(command)))
	}
	fill := strings.NewReplacer("check NAME", "check site", "--cancel NAME", "--cancel host-3",
		"rpc log/tail", "export -f rpc; timeout 3 bash -c 'rpc log/tail' || [ $? = 124 ]")
	for _, item := range p.Rest() {
		if strings.Contains(item, "rpc ") {
			item = p.Take("rpc() {") + "\n" + item
		} else if item == "underlay status" { // a sentence about its output
			continue
		}
		h.follows(fill.Replace(item))
	}
}

func (m *manual) upgrade(p *docs.Page) {
	h := m.hosts[0]
	const pid = "systemctl show --value -p MainPID underlay"
	h.sh(`dpkg-deb -R underlay_*.deb next
		sed -i 's/^Version:.*/Version: 99/' next/DEBIAN/control
		dpkg-deb --root-owner-group -Znone -b next underlay_99_amd64.deb`)
	for _, version := range []string{"99", "0.*"} { // up, and back
		before := h.sh(pid)
		h.typing("y", strings.Replace(p.Take("apt install"), "VERSION", version, 1))
		if h.sh(pid) == before {
			m.t.Errorf("installing the version %s did not restart the peer", version)
		}
		m.whole()
	}
	h.sh(p.Take("systemctl stop"))
	h.sh(p.Take("systemctl start"))
	m.whole()
	p.Skip("it is output", "incompatible release", "is installed; a rollback")
	p.Skip("it needs the source", "make package")
	for _, item := range p.Rest() {
		h.follows(item)
	}
}

// otherDirectory makes a backup in a directory where the packaged service may not write by default.
func (m *manual) otherDirectory(p *docs.Page) {
	h := m.hosts[1]
	h.sh("sudo install -d -o underlay /srv/cluster")
	h.add("/etc/underlay/underlay.env", "UNDERLAY_BACKUP_TO=/srv/cluster")
	h.edit(p.Take("systemctl edit underlay"), "[Service]\nReadWritePaths=/srv/cluster")
	h.sh(p.Take("systemctl restart underlay"))
	m.whole()
	h.sh(p.Take("underlay backup ls"))
	h.await("sudo underlay backup ls /srv/cluster", "complete")
	h.sh(undoEdit + "\nsudo rm /etc/underlay/underlay.env")
	h.sh(p.Take("systemctl restart underlay"))
	m.whole()
}

func (m *manual) backups(p *docs.Page) {
	h := m.hosts[0]
	h.sh(p.Take("install -d -o underlay"))
	h.add("/etc/underlay/underlay.yaml", p.Take("to: "+destination))
	p.Skip("these machines reach no bucket", "UNDERLAY_BACKUP_TO")
	h.sh(p.Take("systemctl restart underlay"))
	m.whole()
	for _, command := range []string{"underlay backup ls", "backup check"} {
		h.sh(p.Take(command))
	}
	snapshot := h.sh("sudo underlay backup ls 2>/dev/null | awk 'NR == 2 {printf $1}'")
	h.sh(strings.Replace(p.Take("restore --missing"), "ID", snapshot, 1))

	h.sh(p.Take("--state-only pins.backup"))
	h.add("/etc/underlay/backup.env", p.Take("BACKUP_TO=/var"))
	h.sh(p.Take("underlay-backup.timer"))
	h.sh(p.Take("start underlay-backup"))
	h.await("sudo ls /var/lib/underlay-backups", ".backup")

	h.sh("sudo install -d -o underlay /srv/backups")
	h.add("/etc/underlay/backup.env", "BACKUP_TO=/srv/backups")
	h.edit(p.Take("systemctl edit underlay-backup"), "[Service]\nReadWritePaths=/srv/backups")
	h.sh(p.Take("start underlay-backup"))
	h.await("sudo ls /srv/backups", ".backup")
}

// foreignData gets a pin back that only a copy of the consensus data has.
func (m *manual) foreignData(p *docs.Page) {
	h := m.hosts[0]
	h.sh(`sudo systemctl stop underlay
		sudo cp -a /var/lib/underlay/cluster /var/lib/underlay/cluster.foreign-TIME
		sudo systemctl start underlay`)
	m.whole()
	h.sh("sudo underlay pin rm " + m.cid)
	h.sh(p.Take("mkdir /tmp/old"))
	m.hosts[1].await("sudo underlay pin ls", m.cid)
	m.whole()
}

// lostMajority stops two peers, and recovers with the third. Then the two take the part of other
// survivors.
func (m *manual) lostMajority(p *docs.Page) {
	h, others := m.hosts[0], m.hosts[1:]
	for _, other := range others {
		other.sh("sudo systemctl stop underlay")
	}
	h.await("! sudo underlay health", "Applied")
	if out := h.sh("set +e\n" + p.Take("underlay health")); !strings.Contains(out, "Applied") {
		m.t.Errorf("step 1 does not print the applied entry:\n%s", out)
	}
	h.typing("recover", p.Take("recover-majority --data-dir"))
	for _, other := range others {
		other.sh(p.Take("cluster.old"))
	}
	m.whole()
	others[0].await("sudo underlay pin ls", m.cid)
}

func (m *manual) otherRepairs(p *docs.Page) {
	p.Skip("these hosts have lost no content", "restore --pin CID")
	p.Skip("it is only the name of a tool", "ipfs files", "files write", "rsync")
	p.Skip("it is in another package", "files read", "ipfs block get")
	fill := strings.NewReplacer("SMALLER", "10.0.0.1", "LARGER", "10.0.0.2")
	for _, item := range p.Rest() {
		m.hosts[0].follows("export UNDERLAY_TOKEN=$(" + readToken + ")\n" + fill.Replace(item))
	}
}

// loseAll replaces the cluster with an empty one.
func (m *manual) loseAll() {
	for _, h := range m.hosts {
		h.sh(emptyData)
	}
	for _, h := range m.hosts {
		h.sh("sudo systemctl start underlay")
	}
	m.whole()
}

// restore restores the latest snapshot into a new cluster, and the file into another one.
func (m *manual) restore(p *docs.Page) {
	h := m.hosts[0]
	h.sh("sudo underlay pin ls --json >export.json")
	cid := strings.TrimSpace(h.sh("echo saved | sudo underlay add -q -"))
	h.sh(p.Take("underlay backup ls"))
	m.loseAll()
	m.hosts[1].sh(p.Take("underlay restore")) // the directory is missing on that host
	m.hosts[2].await("curl -s http://127.0.0.1:8080/ipfs/"+cid, "saved")
	h.await("! sudo underlay backup stop", "no job is running")
	h.sh(p.Take("underlay take-over")) // it changes nothing after a real recovery
	m.loseAll()
	h.sh(p.Take("--take-over pins.backup"))
	m.hosts[2].await("sudo underlay pin ls", m.cid)
	p.Skip("it is only the name of a tool", "ipfs files")
	h.sh("sudo underlay add picture.jpg")    // the state file has no content
	h.sh("sudo underlay backup --take-over") // the destination still belongs to the lost cluster
	for _, item := range p.Rest() {
		h.follows(item)
	}
}
