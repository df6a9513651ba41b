package itest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// load pins, unpins and adds files. Each CID has one writer, which pins it once and unpins it at
// most once, so the expected state does not depend on an order.
type load struct {
	*clients
	want  map[string]bool // whether a CID is pinned
	added []addition
}

// addition is an acknowledged add of a file.
type addition struct {
	cid     string
	peer    *Peer // has acknowledged it
	content []byte
}

// writer is a client of a load.
type writer struct {
	name string // unique in the load
	// A writer with several peers acts as a load balancer: if a peer is unavailable, the next one
	// gets the request.
	peers []*Peer
	adds  bool // adds files too, besides pins
	pace  time.Duration
}

// through returns one writer for each peer, which uses no other peer.
func through(peers []*Peer, adds bool, pace time.Duration) (writers []writer) {
	what := "pins"
	if adds {
		what = "pins and files"
	}
	for _, p := range peers {
		writers = append(writers, writer{what + " through " + p.Name, []*Peer{p}, adds, pace})
	}
	return writers
}

// startLoad starts the writers. label makes the content differ from that of other loads.
func startLoad(t testing.TB, label string, writers ...writer) *load {
	l := &load{clients: newClients(t, 0), want: make(map[string]bool)}
	for _, w := range writers {
		var pinned []string // by this writer
		l.run(w.name, w.pace, func(n int) error {
			text := fmt.Sprintf("%s, %s, %d", label, w.name, n)
			switch {
			case w.adds && n%3 == 2:
				return l.add(w, n, text)
			case n%8 == 7 && len(pinned) > 0:
				cid := pinned[0]
				pinned = pinned[1:]
				return l.change(w, n, http.MethodDelete, cid)
			}
			err := l.change(w, n, http.MethodPost, InlineCID(text))
			if err == nil {
				pinned = append(pinned, InlineCID(text))
			}
			return err
		})
	}
	return l
}

// change pins a CID with POST, or unpins it with DELETE.
func (l *load) change(w writer, n int, method, cid string) error {
	l.mu.Lock()
	delete(l.want, cid) // both states are correct until the answer
	l.mu.Unlock()
	url := "/pins/" + cid
	if method == http.MethodPost {
		url += "?name=load"
	}
	err := w.send(n, func(p *Peer) error { _, err := p.Do(method, url); return err })
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.want[cid] = method == http.MethodPost
	}
	return err
}

// add adds a file. Every second one has several blocks.
func (l *load) add(w writer, n int, text string) error {
	content := []byte(text)
	if n%2 == 0 {
		content = bytes.Repeat(content, 600_000/len(content))
	}
	return w.send(n, func(p *Peer) error {
		cid, err := p.Add(content, "cid-version=1")
		if err == nil {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.want[cid], l.added = true, append(l.added, addition{cid, p, content})
		}
		return err
	})
}

// send makes the n-th request. It tries the next peer only after errors for which a load balancer
// may repeat a write.
func (w writer) send(n int, request func(*Peer) error) (err error) {
	for i := range w.peers {
		err = request(w.peers[(n+i)%len(w.peers)])
		if !errors.Is(err, syscall.ECONNREFUSED) && !isStatus(err, http.StatusServiceUnavailable) {
			break
		}
	}
	return err
}

// awaitAcks waits for n more acknowledged writes, of which at least so many are adds of files.
func (l *load) awaitAcks(n, files int) {
	l.t.Helper()
	before := l.locked(l.succeeded)
	l.await("adds", files, func() int { return len(l.added) })
	l.await("writes", before+n-l.locked(l.succeeded), l.succeeded)
}

// acknowledged returns the expected pins and the added files so far.
func (l *load) acknowledged() (want map[string]bool, added []addition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.want), slices.Clone(l.added)
}

// verify checks that each peer's pinset has the writes that were acknowledged before the call. The
// load may continue meanwhile.
func (l *load) verify(peers ...*Peer) {
	l.t.Helper()
	want, _ := l.acknowledged()
	for _, p := range peers {
		pins, err := p.Allocations()
		if err != nil {
			l.t.Errorf("pinset of %s: %v", p.Name, err)
			continue
		}
		var lost, back []string
		l.mu.Lock()
		for cid, pinned := range want {
			if still, sure := l.want[cid]; !sure || still != pinned {
				continue // changed while the pinset was read
			}
			switch has := pins[cid] != ""; {
			case pinned && !has:
				lost = append(lost, cid)
			case !pinned && has:
				back = append(back, cid)
			}
		}
		l.mu.Unlock()
		if len(lost)+len(back) > 0 {
			l.t.Errorf("%s lacks %d of %d acknowledged pins, and still has %d unpinned ones: %s", p.Name,
				len(lost), len(want), len(back), strings.Join(slices.Concat(lost, back), " "))
		}
	}
}

// verifyBlocks checks that each added file, from number first on, is complete on the peer that
// acknowledged it. It returns the number of all files.
func (l *load) verifyBlocks(first int) int {
	l.t.Helper()
	_, added := l.acknowledged()
	for _, a := range added[first:] {
		got, err := a.peer.RPC("cat", a.cid, "offline=true")
		if err != nil || got != string(a.content) {
			l.t.Errorf("%s has acknowledged %s, but has only %d bytes of %d: %v", a.peer.Name, a.cid,
				len(got), len(a.content), err)
		}
	}
	return len(added)
}

// handOver makes the cluster check the acknowledged pins at the end of the test.
func (l *load) handOver(c *Cluster) {
	want, _ := l.acknowledged()
	for cid, pinned := range want {
		if pinned {
			c.Acked(cid)
		}
	}
}

// pinLoad is a load as a workload. No acknowledged write may be lost.
type pinLoad struct {
	*load
	c             *Cluster
	writes, files int  // count as progress
	flawless      bool // no write may fail
	verified      int  // files
}

// pinsAndFiles keeps every peer busy. Peers acknowledge pins faster than nodes fetch them, and adds
// wait behind these, so the pace is limited.
func pinsAndFiles(r *trial) workload {
	return &pinLoad{c: r.Cluster, writes: 50, files: 5, load: startLoad(r.t, fmt.Sprint(r.seed),
		append(through(r.Peers, true, 15*time.Millisecond),
			through(r.Peers, false, 60*time.Millisecond)...)...)}
}

func pinsOnly(r *trial) workload {
	return &pinLoad{c: r.Cluster, writes: 20,
		load: startLoad(r.t, "pins", through(r.Peers, false, 10*time.Millisecond)...)}
}

// writesThatNeverFail writes through the peers other than the victim, and through a load balancer
// that skips closed ports.
func writesThatNeverFail(r *trial) workload {
	others := r.others(r.victim)
	return &pinLoad{c: r.Cluster, writes: 100, files: 3, flawless: true,
		load: startLoad(r.t, fmt.Sprint("epoch ", r.epoch), slices.Concat(
			through(others, false, 5*time.Millisecond), through(others, true, 20*time.Millisecond),
			[]writer{{"pins through a load balancer", r.Peers, false, 5 * time.Millisecond}})...)}
}

func (l *pinLoad) progress() { l.awaitAcks(l.writes, l.files) }

func (l *pinLoad) verify() {
	l.load.verify(l.c.Peers...)
	l.verified = l.verifyBlocks(l.verified)
}

// finish also checks with some twenty files that every peer holds and serves them.
func (l *pinLoad) finish() {
	l.stop()
	l.verified = 0
	l.verify()
	l.handOver(l.c)
	if failed := l.failed(); l.flawless && failed != nil {
		l.t.Errorf("writes failed: %s", strings.Join(failed, "\n"))
	}
	for i := 0; i < len(l.added); i += max(1, len(l.added)/20) {
		l.c.expectEverywhere(l.added[i].cid, l.added[i].content)
	}
}
