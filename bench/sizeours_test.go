package bench

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// ourStore is a peer that holds all pins. Further peers join it when a measurement needs them.
type ourStore struct {
	b       *testing.B
	side    *side
	cluster itest.ManualCluster
	peer    *itest.Peer
	edge    *itest.Peer // nil until needed
	backups string
	pinned  []string
	leaves  []string // the packs that have them
}

func newOurStore(b *testing.B, s *side) *ourStore {
	o := &ourStore{b: b, side: s, cluster: itest.NewManualCluster(b, os.Getenv(programVariable)),
		backups: b.TempDir()}
	o.peer = o.join("--backup-to="+o.backups, "--backup-every=0s")
	s.hosts = []*host{{rest: o.peer.REST, rpc: o.peer.API}}
	return o
}

func (o *ourStore) join(flags ...string) *itest.Peer {
	return o.cluster.Join(fmt.Sprint("peer", len(o.cluster.Peers)+1),
		append(flags, "--storage-verify-every=0s")...)
}

func (o *ourStore) check(err error) {
	o.b.Helper()
	if err != nil {
		o.b.Fatal(err)
	}
}

func (o *ourStore) pid() int { return o.peer.PID }

// fill kills the peer after the leaves, because it then begins a new pack.
func (o *ourStore) fill(c *content) {
	o.litter(c.eachLeaf)
	o.cluster.Kill(o.peer)
	packs, err := filepath.Glob(filepath.Join(o.peer.Dir(), "data", "ipfs", "packs", "kept-*.car"))
	o.check(err)
	o.leaves = packs
	o.cluster.RestartReady(o.peer)
	o.litter(c.eachFileRoot)
}

func (o *ourStore) leafFiles() []string { return o.leaves }

// litter streams the blocks as a CAR file.
func (o *ourStore) litter(each blockSource) {
	car, to := io.Pipe()
	defer car.Close()
	go func() {
		out := bufio.NewWriterSize(to, 1<<16) // Flush returns the first error
		_, _ = out.Write(testkit.CAR([]cid.Cid{cid.MustParse(itest.InlineCID(""))}, nil))
		var head []byte
		each(func(b blocks.Block) {
			head = binary.AppendUvarint(head[:0], uint64(b.Cid().ByteLen()+len(b.RawData())))
			head = append(head, b.Cid().KeyString()...)
			_, _ = out.Write(head)
			_, _ = out.Write(b.RawData())
		})
		to.CloseWithError(out.Flush())
	}()
	_, err := o.side.upload(o.peer.API+"/api/v0/dag/import?pin-roots=false", car)
	o.check(err)
}

func (o *ourStore) pin(cids []string) {
	bulk := &ourCluster{side: o.side}
	o.check(bulk.bulk(0, "pin", cids))
	o.awaitPins(o.peer, len(cids)+len(o.pinned))
	if len(o.pinned) > 0 {
		o.check(bulk.bulk(0, "unpin", o.pinned))
		o.awaitPins(o.peer, 0)
	}
	o.pinned = cids
}

// awaitPins waits until a peer knows at least n pins, and has no work left on them. It must look so
// twice, because a peer learns of a pin before it queues the work.
func (o *ourStore) awaitPins(p *itest.Peer, n int) {
	for range 2 {
		itest.Eventually(o.b, settleLimit, func() error { return o.idle(p, n) })
	}
	if len(o.pinned) > 0 && n > 0 {
		last := &side{client: o.side.client, hosts: []*host{{rest: p.REST}}}
		awaitEach(o.b, last, "pinned", o.pinned[len(o.pinned)-1:])
	}
}

func (o *ourStore) idle(p *itest.Peer, pins int) error {
	series, err := p.Do(http.MethodGet, p.API+"/metrics")
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(series)) {
		line = strings.TrimSpace(line)
		value, _ := strconv.ParseFloat(line[strings.LastIndex(line, " ")+1:], 64)
		is := func(name string) bool { return strings.HasPrefix(line, "underlay_"+name) }
		if is("pinset_pins") && value < float64(pins) ||
			(is("pins_scanning") || is("pins_unsettled")) && value > 0 {
			return fmt.Errorf("%s is not done with %d pins: %s", p.Name, pins, line)
		}
	}
	return nil
}

func (o *ourStore) restart() (ready, checked time.Duration) {
	o.cluster.Stop(o.peer)
	began := time.Now()
	o.cluster.RestartReady(o.peer)
	ready = time.Since(began)
	o.awaitPins(o.peer, len(o.pinned))
	return ready, time.Since(began)
}

func (o *ourStore) collect() (int, error) { return o.side.repoGC(o.peer.API, o.peer.ID) }

// writeURLs starts an edge as the other peer. It needs no copy of the content, and each of its
// writes waits for the filled peer.
func (o *ourStore) writeURLs() []string {
	if o.edge == nil {
		o.edge = o.join("--cluster-edge=true")
		o.awaitPins(o.edge, 0)
	}
	return []string{o.peer.API, o.edge.API}
}

func (o *ourStore) fetch(started func(pid int), done func()) {
	p := o.join()
	started(p.PID)
	o.awaitPins(p, len(o.pinned))
	done()
	_, err := o.peer.Do(http.MethodDelete, "/peers/"+p.ID+"?force=true")
	o.check(err)
	o.cluster.KillAll(p)
	o.check(os.RemoveAll(filepath.Join(p.Dir(), "data")))
}

func (o *ourStore) backUp() {
	rest, err := client.New(client.Options{URL: o.peer.API})
	o.check(err)
	defer rest.Close()
	job, err := rest.RunBackupJob(o.b.Context(),
		api.BackupRequest{Kind: api.JobBackup, TakeOver: true}, nil)
	if err != nil || job.Snapshot == nil || !job.Snapshot.Complete {
		o.b.Fatalf("the backup has ended as %+v: %v", job, err)
	}
}

// removeBackups empties the destination, so that the next backup copies everything too.
func (o *ourStore) removeBackups() {
	o.check(os.RemoveAll(o.backups))
	o.check(os.Mkdir(o.backups, 0o700))
}

// repoGC runs repo/gc without a timeout, and returns the number of removed blocks. peer is the ID
// of our peer, which kubo ignores.
func (s *side) repoGC(url, peer string) (removed int, err error) {
	req, err := http.NewRequest(http.MethodPost, url+"/api/v0/repo/gc", nil)
	if err != nil {
		return 0, err
	}
	req.Header.Set("X-Underlay-Peer", peer)
	resp, err := s.client.Transport.RoundTrip(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	for ; lines.Scan(); removed++ {
		if resp.StatusCode != http.StatusOK || strings.Contains(lines.Text(), `"Error"`) {
			return removed, fmt.Errorf("%w %d: %s", errStatus, resp.StatusCode, lines.Text())
		}
	}
	if late := resp.Trailer.Get("X-Stream-Error"); late != "" {
		return removed, fmt.Errorf("%w: %s", errStatus, late)
	}
	return removed, lines.Err()
}
