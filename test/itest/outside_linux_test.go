package itest

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// Faults from outside hit a cluster with real disks for half an hour, two or three at a time, while
// clients write. After each round the cluster must be whole again by itself.
// UNDERLAY_FAULT_TIME sets another duration.
func TestFaultsFromOutside(t *testing.T) {
	needDisks(t)
	limit, err := time.ParseDuration(cmp.Or(os.Getenv("UNDERLAY_FAULT_TIME"), "30m"))
	if err != nil {
		t.Fatalf("UNDERLAY_FAULT_TIME: %v", err)
	}
	h := startHosts(t)
	var deck []outsideFault
	var used []resources
	for began := time.Now(); time.Since(began) < limit; deck = deck[1:] {
		if len(deck) == 0 {
			deck = outsideFaults()
			h.random.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
		}
		h.round(deck[0])
		used = append(used, resourcesOf(t, h.survivor()))
		t.Logf("%s uses %+v", h.survivor().Name, used[len(used)-1])
	}
	if err := findLeaks(t, used); err != nil {
		t.Errorf("%s leaks: %v", h.survivor().Name, err)
	}
	h.restoreAll()
	for _, p := range h.Peers {
		Eventually(t, time.Minute, func() error { return p.hasAll(h.files) })
	}
	t.Logf("%d rounds; %d acknowledged pins, %d of them files", len(used), len(h.acked), len(h.files))
}

// hosts is a cluster whose peers have their own disks and clocks.
type hosts struct {
	*Cluster
	t      *testing.T
	random *rand.Rand
	disks  map[*Peer]*disk
	spare  *Peer // the place for clones
	load   *load // of the current round
	rounds int
	files  map[string][]byte // acknowledged content
}

func startHosts(t *testing.T) *hosts {
	h := &hosts{Cluster: newCluster(t), t: t, random: rand.New(rand.NewPCG(testkit.Seed(t), 0)),
		disks: make(map[*Peer]*disk), files: make(map[string][]byte)}
	program := withClock(t)
	for _, p := range h.prepareThree() {
		h.disks[p] = newDisk(t, filepath.Join(p.dir, "image"), filepath.Join(p.dir, "data"), 4<<30,
			"-N", "5000")
		p.program, p.env = program, []string{"CLOCK_FILE=" + filepath.Join(p.dir, "clock"), fineProfile}
	}
	h.spare = h.prepare("clone", 2)
	h.spare.program, h.Peers = program, h.Peers[:3]
	t.Cleanup(h.close)
	h.RestartReady(h.Peers...)
	h.awaitWhole()

	// No wrong clock may end these.
	var made struct{ Token string }
	h.Peers[0].postFor(t, "/access/tokens",
		`{"name": "test", "scopes": ["admin"], "expire_in": "720h"}`, &made)
	h.As(made.Token)
	cid := InlineCID("ends next month")
	h.must(h.Peers[0].Do(http.MethodPost, "/pins/"+cid+"?expire-in=720h"))
	h.Acked(cid)
	return h
}

// withClock builds the program with the package in testdata/clock.
func withClock(t *testing.T) string {
	if runtime.GOARCH != "amd64" {
		t.Skip("wrong clocks need amd64")
	}
	dir := t.TempDir()
	source, overlay := filepath.Join(dir, "clock.go"), filepath.Join(dir, "overlay.json")
	out := filepath.Join(root(), "bin", "underlay-clock")
	if err := errors.Join(
		os.WriteFile(source, []byte(`package main
import "github.com/underlay/underlay/test/itest/testdata/clock"
func init() { clock.Follow() }`), 0o600),
		os.WriteFile(overlay, fmt.Appendf(nil, `{"Replace": {%q: %q}}`,
			filepath.Join(root(), "cmd", "underlay", "wrongclock.go"), source), 0o600),
		compile(root(), underlayPkg, out, "-overlay", overlay, "-ldflags", "-s -w -checklinkname=0"),
	); err != nil {
		t.Fatal(err)
	}
	return out
}

// survivor returns the peer that no round restarts, so that its leaks add up.
func (h *hosts) survivor() *Peer { return h.Peers[2] }

// round applies a fault under load. A pin waits meanwhile, and mostly one clock is wrong.
func (h *hosts) round(f outsideFault) {
	h.rounds++
	began := time.Now()
	victim := h.Peers[h.random.IntN(3)]
	if h.random.IntN(2) == 0 {
		victim = h.Leader()
	}
	if other := h.Peers[h.random.IntN(2)]; f.restarts && victim == h.survivor() {
		victim = other
	}
	const year = 365 * 24 * time.Hour
	late := h.Peers[h.random.IntN(3)]
	shift := []time.Duration{0, 2 * time.Hour, -2 * time.Hour, year, -year}[h.random.IntN(5)]
	h.t.Logf("round %d: %s (%s); the clock of %s is off by %s", h.rounds, f.name, victim.Name,
		late.Name, shift)

	h.load = h.startLoad(fmt.Sprint("round ", h.rounds),
		through(h.Peers, true, 700*time.Millisecond)...)
	h.setClock(late, shift)
	stopWaiting := h.pinMissing(h.Peers[h.random.IntN(3)])
	h.load.awaitAcks(5, 1)
	f.apply(h, victim)
	h.setClock(late, 0)
	h.awaitWhole()
	h.collectEventually(victim)
	stopWaiting()

	h.load.end()
	for _, a := range h.load.added {
		h.files[a.cid] = a.content
	}
	h.checkInvariants()
	if h.t.Failed() {
		h.t.FailNow()
	}
	h.t.Logf("whole after %s; longest time without a write %s", time.Since(began).Round(time.Second),
		h.load.longestGap().Round(time.Millisecond))
}

// awaitWhole waits until the cluster has three voters that take writes and permit the replacement
// of a disk.
func (h *hosts) awaitWhole() {
	h.t.Helper()
	Eventually(h.t, 3*time.Minute, func() error {
		for _, p := range h.Peers {
			s, err := p.consensus()
			if err = cmp.Or(err, health(p)); err != nil {
				return err
			}
			if p.ID = s.ID; !s.Voter || s.Caution != "" {
				return fmt.Errorf("%s is not whole: %+v", p.Name, s)
			}
		}
		for _, p := range h.Peers {
			_, err := p.Add(fmt.Append(nil, "whole ", h.rounds, p.Name), "")
			if err = cmp.Or(err, p.reaches(3)); err != nil {
				return err
			}
		}
		return nil
	})
}
