package itest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// holderFault keeps a holder from taking new content. It returns the function that ends the fault.
type holderFault func(t *testing.T, c *Cluster, p *Peer) (heal func())

// roomForFolders lets a peer keep a renewedMirror's old files, but not take the new one.
const roomForFolders = 3 << 20

func holderFaults() map[string]holderFault {
	return map[string]holderFault{
		"full": func(t *testing.T, c *Cluster, p *Peer) func() {
			c.awaitSizes(t, map[*Peer]int{p: roomForFolders})
			return func() {}
		},
		"frozen": func(_ *testing.T, c *Cluster, p *Peer) func() {
			c.Pause(p)
			return func() { c.Resume(p) }
		},
		"dead": func(_ *testing.T, c *Cluster, p *Peer) func() {
			c.Kill(p)
			return func() { c.RestartReady(p) }
		},
		"sick": func(t *testing.T, c *Cluster, p *Peer) func() {
			return testkit.MakeReadOnly(t, p.dir+"/data/ipfs/packs")
		},
	}
}

// A mirror's source gains a file, which one of the two holders cannot take. The other holder is
// lost as soon as it has renewed the claim. The unchanged files must survive that.
func TestMirrorRenewalKeepsTwoCopies(t *testing.T) {
	t.Parallel()
	inCI := []string{"full, substitute false", "frozen, substitute true"}
	for state, fault := range holderFaults() {
		for _, substitute := range []bool{false, true} {
			name := fmt.Sprint(state, ", substitute ", substitute)
			if testkit.FaultMode() || slices.Contains(inCI, name) {
				t.Run(name, func(t *testing.T) { testMirrorRenewal(t, fault, substitute) })
			}
		}
	}
}

func testMirrorRenewal(t *testing.T, fault holderFault, substitute bool) {
	t.Parallel()
	origins := Start(t, "--peers", "1")
	m := startRenewedMirror(t, origins.Peers[0], 2)
	oldRoot, unchanged := m.root, maps.Clone(m.tree)
	renewer, holder, third := m.roles()
	m.giveLead(third)
	if !substitute {
		m.awaitSizes(t, map[*Peer]int{third: 1})
	}
	m.grow()
	heal := fault(t, m.Cluster, holder)
	m.shell().must("--api", third.API, "mirrors", "set", "m", "--source", m.root)
	renewed := m.awaitRenewal(third, oldRoot)
	m.Kill(renewer)
	origins.Stop(m.origin)
	heal()
	m.AwaitReady(holder, third)
	if substitute {
		if err := third.hasDAG(m.root); !renewed || err != nil {
			t.Errorf("renewed: %t; the substitute's copy: %v", renewed, err)
		}
	}
	for _, p := range m.running() {
		Eventually(t, time.Minute, p.collect)
	}
	for name, want := range unchanged {
		got, err := third.RPC("cat", oldRoot+"/"+name, "timeout=20s")
		if got != string(want) {
			t.Fatalf("the unchanged file %s has %d bytes: %v", name, len(got), err)
		}
	}
	origins.RestartReady(m.origin)
	m.RestartReady(renewer)
}

// Two of three holders would do for an acknowledgement, but the full one keeps the unchanged files.
func TestMirrorRenewalSparesAThirdHolder(t *testing.T) {
	t.Parallel()
	m := startRenewedMirror(t, Start(t, "--peers", "1").Peers[0], -1)
	full, oldRoot := m.Others(m.Leader())[0], m.root
	Eventually(t, time.Minute, func() error { return full.PinnedOn(oldRoot, 3) })
	m.awaitSizes(t, map[*Peer]int{full: roomForFolders})
	unchanged := slices.Collect(maps.Values(m.tree))
	m.grow()
	m.shell().must("mirrors", "set", "m", "--source", m.root)
	Eventually(t, time.Minute, func() error {
		var got api.Mirror
		if err := full.get("/mirrors/m", &got); got.Root != m.root || got.State != api.MirrorComplete {
			return fmt.Errorf("the mirror is %+v: %v", got, err)
		}
		return nil
	})
	for _, content := range unchanged {
		file := m.origin.mustAdd(t, content, "cid-version=1&only-hash=true&pin=false")
		Eventually(t, time.Minute, func() error { return full.PinnedOn(file, 3) })
	}
	limitStorage(t, StorageMax, full)
}

// renewedMirror is a mirror of one folder.
type renewedMirror struct {
	*Cluster
	origin *Peer
	tree   map[string][]byte
	root   string
}

func startRenewedMirror(t *testing.T, origin *Peer, copies int) *renewedMirror {
	m := &renewedMirror{origin: origin, tree: make(map[string][]byte)}
	m.Cluster = Start(t, "--config", settingsFile(t, fmt.Sprintf(
		"cluster: {replication_min: %d, replication_max: %[1]d}\nfetch.gateways: [%q]\n", copies,
		origin.Gateway)))
	for i := range uint64(4) {
		m.tree[fmt.Sprint("old", i)] = testkit.Noise(i, 300<<10)
	}
	m.publish()
	for _, p := range m.Peers {
		Eventually(t, time.Minute, func() error { return p.knowsFreeSpace(3, 0) })
	}
	m.shell().must("mirror", m.root, "--name", "m", "--max", "800MB")
	return m
}

// grow adds a file to the source, which is too large for a peer with roomForFolders.
func (m *renewedMirror) grow() {
	m.tree["new"] = testkit.Noise(99, 2*roomForFolders)
	m.publish()
}

func (m *renewedMirror) publish() {
	var err error
	m.root, err = m.origin.AddTree(m.tree)
	m.must(nil, err)
}

// roles returns the holder that will renew the claim, the other holder, and the remaining peer.
func (m *renewedMirror) roles() (renewer, holder, third *Peer) {
	holders := slices.Sorted(slices.Values(m.holdersOf(m.root)))
	for _, p := range m.Peers {
		switch p.ID {
		case holders[0]:
			renewer = p
		case holders[1]:
			holder = p
		default:
			third = p
		}
	}
	return renewer, holder, third
}

// awaitRenewal waits until the claim on the old root is reduced, or the mirror reports a problem.
func (m *renewedMirror) awaitRenewal(asked *Peer, oldRoot string) (renewed bool) {
	Eventually(m.t, 2*time.Minute, func() error {
		var got api.Mirror
		pin, err := asked.Allocation(oldRoot)
		if err = errors.Join(err, asked.get("/mirrors/m", &got)); err != nil {
			return err
		}
		if renewed = pin.MaxDepth == 0; !renewed && got.Problem == "" {
			return fmt.Errorf("the mirror is %+v", got)
		}
		if !renewed && got.Dropped.Bytes > 0 {
			m.t.Errorf("the waiting mirror takes its content for dropped: %+v", got)
		}
		return nil
	})
	return renewed
}
