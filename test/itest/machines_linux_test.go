package itest

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
)

// oddMachine is an unusual set-up. A peer must start on it, or name the remedy.
type oddMachine struct {
	name  string
	setup string // a shell script; it runs in the peer's directory, with its own mounts
	flags string
	says  string // in the log
	ends  bool
	waits bool // for other founders, and its readiness check has the text too
	check func(*testing.T, *Peer)
}

func oddMachines() []oddMachine {
	const (
		forced = "export LIBP2P_FORCE_PNET=1; "
		key    = `mkdir -p data/ipfs
			printf '/key/swarm/psk/1.0.0/\n/base16/\n%064d\n' 1 >data/ipfs/swarm.key`
		kubosKey = "export IPFS_SWARM_KEY=key; "
		offline  = "; isolate='unshare --net'"
		public   = "--public-network=true"
		unsized  = "mkdir data; mount -t ramfs none data"
		closed   = "mkdir -m 0 home"
		debian   = "echo 127.0.1.1 machine >hosts; mount --bind hosts /etc/hosts"
		founder  = " --cluster-peers 127.0.0.1:1,127.0.0.1:2 --cluster-bootstrap-expect 3"
	)
	return []oddMachine{
		{name: "forced private network", setup: forced + key, check: expectPrivateSwarm},
		{name: "forced without a key", setup: forced, says: "remove the variable", ends: true},
		{name: "forced and public", setup: forced + key + offline,
			flags: public, says: "set public_network to false", ends: true},
		{name: "kubo's variable for a key", setup: kubosKey + ":" + offline, flags: public,
			says: "docs/operate/networks.md, or remove", ends: true, check: expectNothingWritten},
		{name: "kubo's variable for a key, not public", setup: kubosKey,
			says: "IPFS_SWARM_KEY has no effect"},
		{name: "invalid key", setup: key + "; echo 1 >data/ipfs/swarm.key",
			says: "swarm.key is not a swarm key", ends: true},
		{name: "volume without a size", setup: unsized, says: "set storage.max to a size"},
		{name: "volume without a size, with a limit", setup: unsized, flags: "--storage-max 200MB",
			check: func(t *testing.T, p *Peer) {
				if stat, err := p.RPC("repo/stat"); !strings.Contains(stat, `"StorageMax":20`) {
					t.Errorf("repo stat: %s, %v", stat, err)
				}
			}},
		{name: "unreadable home", setup: closed, says: "correct HOME", check: expectCommandWorks},
		{name: "home is a file", setup: "touch home", says: "correct HOME", check: expectCommandWorks},
		{name: "data in an unreadable home", setup: closed, flags: "--data-dir home/data",
			says: "set data_dir", ends: true},
		{name: "unreadable denylists", setup: "mkdir -p -m 0 home/.config/ipfs/denylists",
			says: "let this user read them", ends: true},
		{name: "name on loopback", setup: debian, flags: "--cluster-listen machine:0" + founder,
			says: "machine resolves to the loopback address 127.0.1.1", waits: true},
		{name: "announced loopback", flags: "--cluster-listen :0 --cluster-announce localhost:3" + founder,
			says: "cluster.announce has only loopback", waits: true},
		{name: "name on loopback, alone", setup: debian, flags: "--cluster-listen machine:0"},
	}
}

// asPlainUser is a script that runs its arguments without root's right to read everything.
const asPlainUser = `exec $isolate setpriv --bounding-set=-all --inh-caps=-all \
	env -u XDG_CONFIG_HOME -u XDG_RUNTIME_DIR HOME="$PWD/home" "$@"`

func TestStartsOnOddMachines(t *testing.T) {
	t.Parallel()
	if err := exec.Command("unshare", "--mount", "true").Run(); err != nil {
		t.Skipf("needs root for mounts: %v", err)
	}
	for _, m := range oddMachines() {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			p := newCluster(t).prepare("peer")
			ended := m.start(t, p)
			Eventually(t, time.Minute, func() error {
				select {
				case <-ended:
					if !m.ends {
						t.Fatalf("the peer has ended:\n%s", p.log(t))
					}
					return nil
				default:
				}
				_, err := p.Do(http.MethodGet, p.API+"/readyz")
				if m.ends || m.waits != (err != nil) || m.waits && !strings.Contains(err.Error(), m.says) {
					return fmt.Errorf("the peer runs; its readiness: %v", err)
				}
				return nil
			})
			if !strings.Contains(p.log(t), m.says) {
				t.Errorf("the log lacks %q:\n%s", m.says, p.log(t))
			}
			if !m.ends && !m.waits {
				p.mustAdd(t, []byte(m.name), "")
			}
			if m.check != nil {
				m.check(t, p)
			}
		})
	}
}

// start runs the peer until the test ends.
func (m oddMachine) start(t *testing.T, p *Peer) <-chan struct{} {
	log, err := os.Create(p.logFile())
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command("unshare", "--mount", "sh", "-ec", m.setup+"\n"+asPlainUser+" "+m.flags, "sh",
		Underlay(t), "daemon", "--config", filepath.Join(p.dir, "underlay.yaml"))
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = p.dir, environ(), log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = cmd.Wait() // the log has the reason
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // fails if it has ended
		<-ended
	})
	return ended
}

func expectCommandWorks(t *testing.T, p *Peer) {
	cmd := exec.Command("sh", "-c", asPlainUser, "sh", Underlay(t), "--api", p.API, "peers", "ls")
	cmd.Dir, cmd.Env = p.dir, environ()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("peers ls: %v: %s", err, out)
	}
}

func expectPrivateSwarm(t *testing.T, p *Peer) {
	if in, out := meetStranger(t, p, libp2p.PrivateNetwork(append(make([]byte, 31), 1))); in != nil ||
		out != nil {
		t.Errorf("a node with the key: %v, %v", in, out)
	}
	_, err := p.RPC("config", "Swarm.Transports.Network.QUIC", "true", "json=true")
	if !isStatus(err, http.StatusForbidden) {
		t.Errorf("QUIC, with which the node could not start: %v", err)
	}
}

func expectNothingWritten(t *testing.T, p *Peer) {
	if _, err := os.Stat(filepath.Join(p.dir, "data")); err == nil {
		t.Error("the peer has created its data directory")
	}
}
