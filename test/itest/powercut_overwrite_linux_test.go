package itest

import (
	"bytes"
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// The syncs of a small write overlap. After a power cut of all peers, the acknowledged version of
// each object must still be on two disks. An overwrite that was not acknowledged has either no
// effect, or all its bytes.
func TestPowerCutsDuringOverwrites(t *testing.T) {
	needDisks(t)
	c, disks := startOnDisks(t)
	cutAll := func(r *faultRun) {
		work := r.work.(overwrites)
		work.awaitSteps(r.random.IntN(30))
		r.cutPower(disks, r.Peers, r.random.IntN(2) == 0)
		for _, key := range work.allKeys() {
			acked := work.possible(key)[0]
			if n := disksWith(t, disks, acked); acked != gone && n < 2 {
				t.Errorf("%q was acknowledged, but is on %d disks", acked, n)
			}
		}
		r.RestartReady(r.Peers...)
	}
	row := faultRow{start: startOverwrites, faults: []fault{cutAll}, rounds: 25, epochs: 1}
	row.play(t, c, testkit.Seed(t))
}

// disksWith counts the disks whose packs contain a text.
func disksWith(t *testing.T, disks map[string]*disk, text string) (n int) {
	t.Helper()
	for _, d := range disks {
		packs, err := filepath.Glob(filepath.Join(d.dir, "ipfs", "packs", "*.car"))
		if err != nil || len(packs) == 0 {
			t.Fatalf("find the packs in %s: %v", d.dir, err)
		}
		for _, pack := range packs {
			data := testkit.ReadFile(t, pack)
			if bytes.Contains(data, []byte(text)) {
				n++
				break
			}
		}
	}
	return n
}

// overwrites replaces small S3 objects, one through each peer.
type overwrites struct {
	*ledger
	peers []*Peer
}

func startOverwrites(r *faultRun) workload {
	_, key := r.asAdmin()
	send := func(p *Peer, request, content string) (string, error) {
		answer, err := p.signedS3(key, request, []byte(content))
		switch {
		case err != nil || answer.status == http.StatusNotFound && content == "":
			return gone, err
		case answer.status != http.StatusOK:
			return "", fmt.Errorf("%s: %w", request, &StatusError{answer.status, answer.body})
		}
		return answer.body, nil
	}
	r.must(send(r.Peers[0], "PUT /cuts", ""))
	l := newLedger(r.t, 20, oneByOne(func(p *Peer, object string) (string, error) {
		return send(p, "GET /cuts/"+object, "")
	}))
	for _, p := range r.Peers {
		l.run(p.Name, 10*time.Millisecond, func(n int) error {
			version := fmt.Sprintf("<version %d of %s>", n, p.Name)
			return l.write(p.Name, version, func() error {
				_, err := send(p, "PUT /cuts/"+p.Name, version)
				return err
			})
		})
	}
	return overwrites{l, r.Peers}
}

func (o overwrites) verify() { o.expect(10*time.Second, o.peers...) }

func (o overwrites) finish() {
	o.stop()
	o.verify()
}
