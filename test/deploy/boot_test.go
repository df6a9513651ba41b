package deploy

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/testkit"
)

const (
	clusterSecret = "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"
	metricsToken  = "ffeeddccbbaa99887766554433221100ffeeddccbbaa99887766554433221100"
)

// fakeProgram replaces underlay. It has the machine's tags and secrets.
const fakeProgram = `echo "underlay $*" >>"$LOG"
case "$*" in
"aws tag underlay:slot") echo b ;;
"aws tag underlay:volume") echo vol-1 ;;
"aws tag underlay:genesis") echo /underlay/prod/genesis-1 ;;
"aws zone") echo eu-central-1b ;;
"aws attach vol-1") echo /dev/nvme1n1 ;;
"aws get /secret") echo ` + clusterSecret + ` ;;
"aws get /token") echo ` + clusterSecret + ` ;;
"aws get /metrics") echo ` + metricsToken + ` ;;
esac`

// machine is an EC2 machine for the boot script. Its files are in a folder, and its programs are
// fakes.
type machine struct {
	t *testing.T
	*fakes
	dir string
}

func newMachine(t *testing.T) machine {
	t.Helper()
	dir := t.TempDir()
	m := machine{t, newFakes(t, dir), dir}
	m.write("etc/underlay/boot.env",
		"CLUSTER='prod'\nAWS_REGION='eu-central-1'\nSECRET_PARAMETER='/secret'\nADMIN_TOKEN_PARAMETER=''\nBACKUPS='bucket'\nGATEWAY_NAME='ipfs.example.org'\nGATEWAY_KIND='subdomain'\n")
	m.write("etc/fstab", "LABEL=root / ext4 defaults 0 1\n")
	m.write("var/lib/underlay/.keep", "")
	m.env = append(m.env, "UNDERLAY_ROOT="+dir, "DISK="+filepath.Join(dir, "disk"))
	m.add("underlay", fakeProgram)
	// The disk is a file with the name of its file system.
	m.add("blkid", `[ -e "$DISK" ] || exit 2
grep -q broken "$DISK" && exit 2
printf 'UUID=1234-5678\nTYPE=%s\n' "$(cat "$DISK")"`)
	m.add("wipefs", `[ ! -e "$DISK" ] || grep -v broken "$DISK" || true`)
	m.add("dd", `! grep -qs broken "$DISK"`)
	m.add("blockdev", "echo 1073741824")
	m.add("cmp", "exit 1")
	m.add("sleep", `echo "sleep $*" >>"$LOG"`)
	m.add("mkfs.ext4", `echo "mkfs $*" >>"$LOG"; echo ext4 >"$DISK"`)
	m.add("mountpoint", `[ -e "$DISK.mounted" ]`)
	m.add("findmnt", `case "$*" in *FSTYPE*) cat "$DISK" ;; *) echo /dev/nvme1n1 ;; esac`)
	m.add("mount", `echo "mount $*" >>"$LOG"; touch "$DISK.mounted"`)
	for _, name := range []string{"e2fsck", "resize2fs", "xfs_growfs", "udevadm", "systemctl",
		"chown", "curl", "journalctl"} {
		m.add(name, `echo "`+name+` $*" >>"$LOG"`)
	}
	return m
}

func (m machine) write(name, content string) {
	m.t.Helper()
	path := filepath.Join(m.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		m.t.Fatal(err)
	}
}

func (m machine) read(name string) string {
	m.t.Helper()
	return string(testkit.ReadFile(m.t, filepath.Join(m.dir, name)))
}

// boot runs the boot script. It returns the commands that the script ran, and its output.
func (m machine) boot() (commands, output string, err error) {
	m.t.Helper()
	script, err := filepath.Abs(filepath.Join(root, "deploy/package/scripts/aws-boot"))
	if err != nil {
		m.t.Fatal(err)
	}
	output, err = m.run(script)
	return m.log(), output, err
}

// mustBoot runs the boot script. An error fails the test.
func (m machine) mustBoot() (commands string) {
	m.t.Helper()
	commands, output, err := m.boot()
	if err != nil {
		m.t.Fatalf("boot: %v\n%s\ncommands:\n%s", err, output, commands)
	}
	return commands
}

// TestFirstBoot boots with an empty volume. The script must create a file system, write the
// settings, start the peer, and signal the stack. Later boots must keep the file system.
func TestFirstBoot(t *testing.T) {
	m := newMachine(t)
	data := filepath.Join(m.dir, "var/lib/underlay")
	inOrder(t, m.mustBoot(), "underlay aws attach vol-1", "mkfs -q -F -L underlay -m 0 /dev/nvme1n1",
		"mount "+data, "resize2fs /dev/nvme1n1", "underlay aws get /secret",
		"systemctl restart underlay.service", "systemctl enable --quiet --now underlay-backup.timer",
		"http://127.0.0.1:8080/readyz",
		"http://127.0.0.1:9095/health", "underlay aws signal prod Formed",
		"underlay aws signal prod SlotB")
	if got := m.read("var/lib/underlay/member.json"); got != `{"cluster":"prod","slot":"b"}`+"\n" {
		t.Errorf("got member.json %s, want cluster prod and slot b", got)
	}
	line := "UUID=1234-5678 " + data + " ext4 defaults,noatime,nofail,x-systemd.device-timeout=30s " +
		"0 2\n"
	if got := m.read("etc/fstab"); got != "LABEL=root / ext4 defaults 0 1\n"+line {
		t.Errorf("got fstab\n%s, want the line of the root and\n%s", got, line)
	}
	if got := m.read(
		"etc/underlay/backup.env"); got != "BACKUP_TO=s3://bucket/prod\nAWS_REGION='eu-central-1'\n" {
		t.Errorf("got backup.env\n%s, want the bucket and the region", got)
	}
	unit := "[Unit]\nAssertPathIsMountPoint=" + data + "\n[Service]\nEnvironmentFile=" + m.dir +
		"/etc/underlay/aws.env\n"
	if got := m.read("etc/systemd/system/underlay.service.d/aws.conf"); got != unit ||
		m.read("etc/underlay/aws.env") != "AWS_REGION='eu-central-1'\n" {
		t.Errorf("got aws.conf\n%s, want\n%s, and the region in aws.env", got, unit)
	}
	checkSettings(t, m, true)

	if commands := m.mustBoot(); strings.Contains(commands, "mkfs") ||
		strings.Contains(commands, "mount ") || !strings.Contains(commands, "resize2fs") {
		t.Errorf("boot again: got commands\n%s, want resize2fs without mkfs and mount", commands)
	}
	if err := os.Remove(filepath.Join(m.dir, "disk.mounted")); err != nil {
		t.Fatal(err)
	}
	// The next machine gets this volume.
	if commands := m.mustBoot(); strings.Contains(commands, "mkfs") ||
		strings.Count(m.read("etc/fstab"), "UUID=") != 1 {
		t.Errorf("boot with a used volume: got commands\n%s, and fstab\n%s", commands,
			m.read("etc/fstab"))
	}
}

// inOrder checks that text has all parts in this order.
func inOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	rest := text
	for _, part := range parts {
		_, after, found := strings.Cut(rest, part)
		if !found {
			t.Errorf("got\n%s\nwant %q after the parts before it", text, part)
			return
		}
		rest = after
	}
}

// checkSettings checks the settings that the boot script has written. open is the expected value of
// api.trust_network.
func checkSettings(t *testing.T, m machine, open bool) config.Config {
	t.Helper()
	conf, err := config.Load(config.LoadOptions{File: filepath.Join(m.dir,
		"etc/underlay/underlay.yaml")})
	if err != nil {
		t.Fatalf("%v\n%s", err, m.read("etc/underlay/underlay.yaml"))
	}
	if secret, err := conf.Cluster.ReadSecret(); err != nil || string(secret) != clusterSecret {
		t.Errorf("read the secret: got %q, %v, want %q", secret, err, clusterSecret)
	}
	info, err := os.Stat(conf.Cluster.SecretFile)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the secret's file: got %v, %v, want mode 0600", info, err)
	}
	if conf.Name != "prod-b" || conf.Cloud != "ec2" || conf.Cluster.BootstrapExpect != 3 ||
		conf.Cluster.Genesis != "ssm:/underlay/prod/genesis-1" ||
		conf.Cluster.Slot != "b" || conf.Cluster.Tags["zone"] != "eu-central-1b" ||
		len(conf.Cluster.Peers) != 1 || conf.S3.Listen != "0.0.0.0:9098" ||
		conf.Cluster.Peers[0] != "ec2:underlay:cluster=prod:9096" || conf.API.TrustNetwork != open {
		t.Errorf("got wrong settings\n%s", m.read("etc/underlay/underlay.yaml"))
	}
	// The balancer sets these headers. Clients can forge all others.
	if g := conf.Gateway; g.Hosts["ipfs.example.org"].Kind != "subdomain" ||
		len(g.TrustedProxies) == 0 ||
		!slices.Equal(g.TrustedHeaders, []string{"X-Forwarded-For", "X-Forwarded-Proto"}) {
		t.Errorf("got wrong settings of the gateway: %+v", g)
	}
	return conf
}

// TestBootRetries lets the first two requests of each kind fail. The script must retry, because
// cloud-init runs it only once.
func TestBootRetries(t *testing.T) {
	m := newMachine(t)
	m.add("underlay", `touch "$LOG"
n=$(grep -c "^underlay $*\$" "$LOG")
if [ "$n" -lt 2 ]; then
	echo "underlay $*" >>"$LOG"
	exit 1
fi
`+fakeProgram)
	commands := m.mustBoot()
	for _, request := range []string{"get /secret", "tag underlay:slot", "attach vol-1",
		"zone", "signal prod SlotB", "signal prod Formed"} {
		if n := strings.Count(commands, "underlay aws "+request+"\n"); n != 3 {
			t.Errorf("underlay aws %s: got %d attempts, want 3", request, n)
		}
	}
}

// TestBootAfterReadErrors lets the first reads of a disk fail. wipefs then returns the same as for
// an empty disk. The script must not format it.
func TestBootAfterReadErrors(t *testing.T) {
	m := newMachine(t)
	m.write("disk", "ext4\n")
	m.add("wipefs", "")
	m.add("dd", `[ "$(grep -c ^blkid "$LOG")" -gt 1 ] || { echo blkid >>"$LOG"; exit 1; }`)
	m.add("blkid", `echo blkid >>"$LOG"
[ "$(grep -c ^blkid "$LOG")" -gt 2 ] || exit 2
printf 'UUID=1234-5678\nTYPE=ext4\n'`)
	if commands := m.mustBoot(); strings.Contains(commands, "mkfs") ||
		!strings.Contains(commands, "mount ") {
		t.Errorf("boot: got commands\n%s, want mount without mkfs", commands)
	}
}

// TestBootTwiceAtOnce repeats the boot while the first one waits for its volume. Only one may
// check and mount it.
func TestBootTwiceAtOnce(t *testing.T) {
	m := newMachine(t)
	// The volume arrives when the second boot has come to the lock, or has passed it.
	m.add("underlay", `if [ "$2" = attach ]; then
	echo arrived >>"$LOG"
	until [ "$(grep -c ^arrived "$LOG")" = 2 ] || [ "$(grep -c ^locks "$LOG")" = 2 ]; do :; done
fi
`+fakeProgram)
	flock := tool(t, "flock", "apt-get install util-linux")
	m.add("flock", `echo locks >>"$LOG"; exec `+flock+` "$@"`)
	script := filepath.Join(root, "deploy/package/scripts/aws-boot")
	out, _ := m.run(script + " & " + script + "; wait") // only the first steps matter
	if commands := m.log(); strings.Count(commands, "e2fsck") != 1 {
		t.Errorf("got the commands\n%s\nwant one e2fsck\n%s", commands, out)
	}
}

// TestBootOfOlderStack boots a machine without a tag for the first members. Only exit code 3 says
// that there is none; after other errors the script must ask again.
func TestBootOfOlderStack(t *testing.T) {
	for _, c := range []struct{ name, answer, genesis string }{
		{"no tag", "exit 3", "/underlay/prod/genesis"},
		{"a failed request", `[ "$(grep -c genesis "$LOG")" -gt 2 ] || exit 1
	echo /underlay/prod/genesis-1`, "/underlay/prod/genesis-1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t)
			m.add("underlay", `if [ "$3" = underlay:genesis ]; then
	echo "underlay $*" >>"$LOG"
	`+c.answer+`
	exit 0
fi
`+fakeProgram)
			m.mustBoot()
			if got := m.read("etc/underlay/underlay.yaml"); !strings.Contains(got,
				"genesis: ssm:"+c.genesis+"\n") {
				t.Errorf("got settings\n%s, want the parameter %s", got, c.genesis)
			}
		})
	}
}

// TestBootCannotSignal lets all signals to the stack fail. The script must start the peer, retry
// with growing pauses, and report the failure before the stack's own timeout.
func TestBootCannotSignal(t *testing.T) {
	m := newMachine(t)
	m.add("underlay", fakeProgram+`
[ "$2" != signal ]`)
	commands, output, err := m.boot()
	if err == nil || !strings.Contains(output, "could not signal to the stack: Formed SlotB") {
		t.Errorf("boot: got %v, want an error that names SlotB and Formed\n%s", err, output)
	}
	inOrder(t, commands, "systemctl restart underlay.service", "signal prod Formed", "sleep 5\n",
		"sleep 10\n", "sleep 20\n", "sleep 40\n", "sleep 80\n", "sleep 160\n",
		"signal prod Formed", "signal prod SlotB", "sleep 160\n")
	if n := strings.Count(commands, "aws signal prod"); n != 14 {
		t.Errorf("got %d signals, want 14", n)
	}
}

// TestBootWithAdminToken checks that the peer requires the stack's admin token, and that backups
// use it.
func TestBootWithAdminToken(t *testing.T) {
	m := newMachine(t)
	m.write("etc/underlay/boot.env", strings.Replace(m.read("etc/underlay/boot.env"),
		"ADMIN_TOKEN_PARAMETER=''", "ADMIN_TOKEN_PARAMETER='/token'", 1))
	m.mustBoot()
	checkSettings(t, m, false)
	if got := m.read("etc/underlay/backup.env"); !strings.Contains(got, "BACKUP_TOKEN_FILE="+m.dir+
		"/etc/underlay/admin-token\n") {
		t.Errorf("got backup.env\n%s, want the file of the admin token", got)
	}
}

// TestBootWithMetricsToken checks that the peer accepts the stack's metrics token.
func TestBootWithMetricsToken(t *testing.T) {
	m := newMachine(t)
	m.write("etc/underlay/boot.env", m.read("etc/underlay/boot.env")+
		"METRICS_TOKEN_PARAMETER='/metrics'\n")
	m.mustBoot()
	conf := checkSettings(t, m, true)
	if token, err := conf.API.ReadMetricsToken(); err != nil || token != metricsToken {
		t.Errorf("read the metrics token: got %q, %v, want %q", token, err, metricsToken)
	}
	if info, err := os.Stat(conf.API.MetricsTokenFile); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the token's file: got %v, %v, want mode 0600", info, err)
	}
}

// TestBootOnCopiedVolume boots with a volume from a snapshot. The script must mark it as copied, so
// that the peer does not vote with old state.
func TestBootOnCopiedVolume(t *testing.T) {
	m := newMachine(t)
	m.mustBoot()
	m.write("var/lib/underlay/cluster/identity.json", "{}")
	mark := filepath.Join(m.dir, "var/lib/underlay/cluster/copied")
	for _, c := range []struct {
		written string
		copied  bool
	}{{"vol-1", false}, {"vol-0", true}} {
		m.write("var/lib/underlay/volume", c.written+"\n")
		m.mustBoot()
		if _, err := os.Stat(mark); (err == nil) != c.copied {
			t.Errorf("boot vol-1 with data of %s: got the mark %t, want %t", c.written, err == nil, c.copied)
		}
		if got := m.read("var/lib/underlay/volume"); got != "vol-1\n" {
			t.Errorf("got %q in the file volume, want vol-1", got)
		}
	}
}

// TestBootRefusesOtherVolumes boots with volumes that have other data. The script must neither
// erase them nor start the peer.
func TestBootRefusesOtherVolumes(t *testing.T) {
	for _, c := range []struct{ name, disk, member, complaint string }{
		{"another cluster", "ext4", `{"cluster":"other","slot":"b"}`, "belongs to"},
		{"another slot", "ext4", `{"cluster": "prod", "slot": "a"}`, "belongs to"},
		{"another file system", "btrfs", "", "only ext4 and xfs"},
		{"an unreadable disk", "broken", "", "cannot read vol-1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t)
			m.write("disk", c.disk+"\n")
			if c.member != "" {
				m.write("var/lib/underlay/member.json", c.member)
			}
			commands, output, err := m.boot()
			if err == nil || !strings.Contains(output, c.complaint) || strings.Contains(commands, "mkfs") ||
				strings.Contains(commands, "systemctl restart") {
				t.Errorf("boot: got %v, want the error %q, without mkfs and a start\n%s\ncommands:\n%s", err,
					c.complaint, output, commands)
			}
			isReported(t, commands, c.complaint)
		})
	}
	t.Run("a peer without member.json", func(t *testing.T) {
		m := newMachine(t)
		m.write("disk", "ext4\n")
		m.write("var/lib/underlay/cluster/identity.json", "{}")
		if _, output, err := m.boot(); err == nil || !strings.Contains(output, "no member.json") {
			t.Errorf("boot: got %v, want an error about member.json\n%s", err, output)
		}
	})
}
