package itest

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"time"
)

// pinned is the value of a pinned CID in a ledger.
const pinned = "pinned"

// readPins is the reader for a ledger of pins.
func readPins(p *Peer, _ []string) (map[string]string, error) {
	pins, err := p.Allocations()
	for cid := range pins {
		pins[cid] = pinned
	}
	return pins, err
}

// load pins, unpins and adds files. No acknowledged write may be lost.
type load struct {
	*ledger
	c     *Cluster
	added []addition

	// For a load that is a workload:
	writes, files int  // count as progress
	flawless      bool // no write may fail
	verified      int  // files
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
		writers = append(writers, writer{name: what + " through " + p.Name, peers: []*Peer{p}, adds: adds,
			pace: pace})
	}
	return writers
}

// startLoad starts the writers. label makes the content differ from that of other loads.
func (c *Cluster) startLoad(label string, writers ...writer) *load {
	l := &load{ledger: newLedger(c.t, 0, readPins), c: c}
	for _, w := range writers {
		var own []string // pinned by this writer
		l.run(w.name, w.pace, func(n int) error {
			text := fmt.Sprintf("%s, %s, %d", label, w.name, n)
			send := func(method, url string) error {
				return w.send(n, func(p *Peer) error { _, err := p.Do(method, url); return err })
			}
			switch {
			case w.adds && n%3 == 2:
				return l.add(w, n, text)
			case n%8 == 7 && len(own) > 0:
				cid := own[0]
				own = own[1:]
				return l.write(cid, gone, func() error { return send("DELETE", "/pins/"+cid) })
			}
			cid := InlineCID(text)
			err := l.write(cid, pinned, func() error { return send("POST", "/pins/"+cid+"?name=load") })
			if err == nil {
				own = append(own, cid)
			}
			return err
		})
	}
	return l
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
			l.attempt(cid, pinned)()
			l.mu.Lock()
			defer l.mu.Unlock()
			l.added = append(l.added, addition{cid, p, content})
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
	l.awaitSteps(before + n - l.locked(l.succeeded))
}

// end stops the load and checks the running peers. The cluster checks the acknowledged pins again
// at the end of the test.
func (l *load) end() {
	l.t.Helper()
	l.stop()
	l.expect(0, l.c.running()...)
	for _, cid := range l.allKeys() {
		if !slices.Contains(l.possible(cid), gone) {
			l.c.Acked(cid)
		}
	}
}

// pinsAndFiles keeps every peer busy. Peers acknowledge pins faster than nodes fetch them, and adds
// wait behind these, so the pace is limited.
func pinsAndFiles(r *faultRun) workload {
	l := r.startLoad(fmt.Sprint(r.seed), append(through(r.Peers, true, 15*time.Millisecond),
		through(r.Peers, false, 60*time.Millisecond)...)...)
	l.writes, l.files = 50, 5
	return l
}

func pinsOnly(r *faultRun) workload {
	l := r.startLoad("pins", through(r.Peers, false, 10*time.Millisecond)...)
	l.writes = 20
	return l
}

// writesThatNeverFail writes through the peers other than the victim, and through a load balancer
// that skips closed ports.
func writesThatNeverFail(r *faultRun) workload {
	others := r.Others(r.victim)
	l := r.startLoad(fmt.Sprint("epoch ", r.epoch), slices.Concat(
		through(others, false, 5*time.Millisecond), through(others, true, 20*time.Millisecond),
		[]writer{{name: "pins through a load balancer", peers: r.Peers, pace: 5 * time.Millisecond}})...)
	l.writes, l.files, l.flawless = 100, 3, true
	return l
}

func (l *load) progress() { l.awaitAcks(l.writes, l.files) }

// verify also checks that each new file is complete on the peer that acknowledged it.
func (l *load) verify() {
	l.expect(0, l.c.Peers...)
	l.mu.Lock()
	fresh := l.added[l.verified:]
	l.mu.Unlock()
	for _, a := range fresh {
		got, err := a.peer.RPC("cat", a.cid, "offline=true")
		if err != nil || got != string(a.content) {
			l.t.Errorf("%s has acknowledged %s, but has only %d bytes of %d: %v", a.peer.Name, a.cid,
				len(got), len(a.content), err)
		}
	}
	l.verified += len(fresh)
}

// finish also checks with some twenty files that every peer holds and serves them.
func (l *load) finish() {
	l.end()
	l.verified = 0
	l.verify()
	if l.flawless {
		l.expectNoFailures()
	}
	for i := 0; i < len(l.added); i += max(1, len(l.added)/20) {
		l.c.expectEverywhere(l.added[i].cid, l.added[i].content)
	}
}
