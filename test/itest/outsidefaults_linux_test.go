package itest

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// outsideFault happens to a peer. Its cause is gone when apply returns.
type outsideFault struct {
	name     string
	restarts bool // ends the peer's process
	apply    func(*hosts, *Peer)
}

func outsideFaults() []outsideFault {
	return []outsideFault{
		{"power cut", true, (*hosts).cutOne},
		{"stutter", false, (*hosts).stutter},
		{"hanging disk", false, (*hosts).hang},
		{"no space", false, func(h *hosts, p *Peer) { h.fill(p, fillSpace) }},
		{"no inodes", false, func(h *hosts, p *Peer) { h.fill(p, fillInodes) }},
		{"two empty disks in turn", true, (*hosts).replaceTwo},
		{"restored disk", true, (*hosts).restoreOne},
		{"two new addresses", true, (*hosts).moveTwo},
		{"clone", true, (*hosts).clone},
	}
}

// goesOn waits until the cluster has taken writes for some seconds.
func (h *hosts) goesOn() { h.t.Helper(); h.load.awaitAcks(24, 4) }

func (h *hosts) setClock(p *Peer, shift time.Duration) {
	h.must(nil, os.WriteFile(filepath.Join(p.dir, "clock"),
		fmt.Append(nil, int64(shift/time.Second)), 0o600))
	Eventually(h.t, time.Minute, func() error {
		resp, err := p.http.Head(p.Gateway + "/healthz")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		shown, err := http.ParseTime(resp.Header.Get("Date"))
		if err == nil && (time.Until(shown)-shift).Abs() > time.Minute {
			err = fmt.Errorf("the clock of %s shows %s", p.Name, shown)
		}
		return err
	})
}

// pinMissing begins a pin of content that nobody has.
func (h *hosts) pinMissing(p *Peer) (stop func()) {
	ctx, cancel := context.WithCancel(h.t.Context())
	req, err := http.NewRequestWithContext(ctx, http.MethodPost,
		p.API+"/api/v0/pin/add?arg="+missingCIDOf(fmt.Sprint(h.rounds)), nil)
	h.must(nil, err)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		if resp, err := p.http.Do(req); err == nil {
			resp.Body.Close()
		}
	})
	return func() { cancel(); waiting.Wait() }
}

func (h *hosts) cutOne(p *Peer) {
	h.cutPower(map[string]*disk{p.Name: h.disks[p]}, []*Peer{p}, true)
	h.goesOn()
	h.Restart(p)
}

func (h *hosts) stutter(p *Peer) {
	for range 4 {
		h.Pause(p)
		h.load.awaitAcks(6, 1)
		h.Resume(p)
		h.load.awaitAcks(1, 0)
	}
}

func (h *hosts) hang(p *Peer) {
	d := h.disks[p]
	defer d.freeze()()
	h.goesOn()
}

func (h *hosts) fill(p *Peer, with func(*testing.T, string)) {
	content := fmt.Append(nil, "before the disk was full ", h.rounds)
	cid := h.add(p, content, "")
	with(h.t, h.disks[p].dir)
	h.goesOn()
	if got, err := p.Fetch("/ipfs/" + cid); string(got) != string(content) {
		h.t.Errorf("read from the full disk of %s: %q, %v", p.Name, got, err)
	}
	h.must(nil, os.RemoveAll(filepath.Join(h.disks[p].dir, "other")))
}

// wipe ends a peer and empties its disk.
func (h *hosts) wipe(p *Peer) {
	h.Kill(p)
	h.disks[p].command("find", h.disks[p].dir, "-mindepth", "1", "-delete")
}

func (h *hosts) replaceTwo(*Peer) {
	for _, p := range h.Peers[:2] {
		h.awaitWhole()
		h.wipe(p)
		h.Restart(p)
		Eventually(h.t, time.Minute, func() error {
			s, err := h.survivor().consensus()
			if err == nil && !strings.Contains(s.Caution, "do not replace another disk yet") {
				err = fmt.Errorf("no caution while %s is new: %+v", p.Name, s)
			}
			return err
		})
	}
}

// snapshot copies one moment of a running peer's disk to a directory.
func (h *hosts) snapshot(p *Peer, to string) {
	h.must(nil, os.RemoveAll(to))
	h.Pause(p)
	h.disks[p].command("cp", "-a", h.disks[p].dir, to)
	h.Resume(p)
}

func (p *Peer) snapshotDir() string { return filepath.Join(p.dir, "snapshot") }

// rewind ends a peer and puts its snapshot on its disk.
func (h *hosts) rewind(p *Peer) {
	h.wipe(p)
	h.disks[p].command("cp", "-aT", p.snapshotDir(), h.disks[p].dir)
	h.disks[p].command("sync", "--file-system", h.disks[p].dir) // as a restored volume is
}

func (h *hosts) restoreOne(p *Peer) {
	h.snapshot(p, p.snapshotDir())
	h.goesOn()
	h.rewind(p)
	h.load.awaitAcks(6, 1) // both others now have every earlier change
	h.Restart(p)
}

// restoreAll takes all disks back. The newest snapshot returns last, with changes that the others
// have replaced by then.
func (h *hosts) restoreAll() {
	h.listCurrentAddresses()
	newest := h.Peers[h.random.IntN(3)]
	older := h.Others(newest)
	for _, p := range older {
		h.snapshot(p, p.snapshotDir())
	}
	for i := range 20 {
		newest.mustAdd(h.t, fmt.Append(nil, "only in the newest snapshot ", i), "")
	}
	leader := h.Leader() // an election too is forgotten
	h.Stop(leader)
	h.RestartReady(leader)
	mustToken(h.t, newest, `"read"`) // flushes the state
	h.snapshot(newest, newest.snapshotDir())
	for _, p := range h.Peers {
		h.rewind(p)
	}
	h.RestartReady(older...)
	for i := range 30 {
		h.add(older[i%2], fmt.Append(nil, "after the restore ", i), "")
	}
	h.Restart(newest)
	h.awaitWhole()
	h.checkInvariants()
}

// listCurrentAddresses updates cluster.peers after moveTwo, as the manual demands. A peer that has
// set its consensus data aside knows no other addresses.
func (h *hosts) listCurrentAddresses() {
	var addrs []any
	for _, p := range h.Peers {
		changeSettings(h.t, p, func(settings map[string]any) {
			addrs = append(addrs, settings["cluster"].(map[string]any)["listen"])
		})
	}
	for _, p := range h.Peers {
		changeSettings(h.t, p, func(settings map[string]any) { set(settings, "cluster", "peers", addrs) })
	}
}

func (h *hosts) moveTwo(*Peer) {
	h.KillAll(h.Peers[:2]...)
	for i, p := range h.Peers[:2] {
		ip := fmt.Sprintf("127.0.%d.%d", h.rounds%250+1, i+1)
		changeSettings(h.t, p, func(settings map[string]any) {
			set(settings, "cluster", "listen", strings.Replace(h.clusterAddr(i), "127.0.0.1", ip, 1))
			set(settings, "ipfs", "Addresses", map[string]any{"Swarm": []string{"/ip4/" + ip + "/tcp/0"}})
		})
		h.Restart(p)
	}
}

func (h *hosts) clone(p *Peer) {
	h.snapshot(p, filepath.Join(h.spare.dir, "data"))
	h.AwaitReady(p)
	h.must(nil, os.Truncate(h.spare.logFile(), 0))
	h.Restart(h.spare)
	process := h.spare.cmd.Process
	timeout := time.AfterFunc(time.Minute, func() { _ = process.Kill() })
	h.AwaitEnd(h.spare)
	if log := h.spare.log(h.t); !timeout.Stop() || !strings.Contains(log, "identity") {
		h.t.Fatalf("the clone of %s did not end with the reason:\n%s", p.Name, log)
	}
}
