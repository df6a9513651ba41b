package week

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

const (
	// A disk has space for both shared files, but not for two versions by their sizes.
	versionFile  = 5 << 20
	snapshotFile = 2 << 20
	sharedDisk   = 8 << 20
	sharedPins   = 6
	sharedLabel  = "shared"
)

// sharing is the model of folders that each contain one of two large files.
type sharing struct {
	*run
	fileOf map[string]*content // by the CID of a folder
	// held has the files on each member at the last look, and gains counts their arrivals.
	held  map[fileCopy]bool
	gains int
	moved time.Time // when a holder last changed
	last  string    // all holders
}

type fileCopy struct {
	file *content
	peer string
}

// shareBlocks fills the small disks of an empty cluster with the versions of a name, and with
// snapshots without one. It drains a holder, and cancels that. Each time the mover must come to
// rest, within 1.3 times the necessary bytes, and the peers must report their real fill.
func (r *run) shareBlocks() {
	o := r.operator
	for _, p := range r.cluster.Peers {
		r.cluster.Reconfigure(p, "storage", "max", fmt.Sprint(sharedDisk, "B"))
	}
	o.until("the disks are small", func() error {
		if o := r.overview(); o.Room == nil || o.Room.Size > uint64(r.peers)*sharedDisk {
			return fmt.Errorf("the room is %+v", o.Room)
		}
		return nil
	})
	r.shrunk.Store(true)
	s := &sharing{run: r, fileOf: make(map[string]*content)}
	version := s.storeFolders(versionFile, func(p peer, folder string) error {
		return errorOf(p.api.ChangeName(p.ctx, sharedLabel,
			api.NameRequest{Cid: folder, Keep: new(sharedPins)}))
	})
	s.storeFolders(snapshotFile, func(p peer, folder string) error {
		return errorOf(p.RPC("pin/add", folder))
	})
	leaving := r.holders(version)[0]
	s.change("drain", leaving, func(p peer) error { return p.api.Drain(p.ctx, leaving.ID) })
	if testkit.FaultMode() {
		s.change("cancel-drain", nil, func(p peer) error { return p.api.CancelDrain(p.ctx, leaving.ID) })
	}
	for _, folder := range sorted(s.fileOf) {
		r.awaitCopies(o, folder)
	}
}

// storeFolders keeps several folders with the same new file, and returns the last one.
func (s *sharing) storeFolders(size int, keep func(p peer, folder string) error) (last string) {
	o := s.operator
	file := o.newFile(s.noise(o.choices.Uint64(), size))
	o.insist("add "+file.cid, addFile(file))
	for i := range sharedPins {
		folder := unixfs.EmptyDirNode()
		s.must(folder.SetCidBuilder(merkledag.V1CidPrefix()))
		s.must(folder.AddRawLink(fmt.Sprint(i),
			&ipld.Link{Cid: cid.MustParse(file.cid), Size: uint64(size)}))
		last = folder.Cid().String()
		o.insist("keep-folder "+last, func(p peer) error {
			if _, err := p.Upload("block/put?cid-codec=dag-pb", folder.RawData()); err != nil {
				return err
			}
			return keep(p, last)
		})
		s.fileOf[last] = file
	}
	s.unpin(file)
	return last
}

// change makes a change, and checks what the mover does about it. drained may be nil.
func (s *sharing) change(what string, drained *itest.Peer, send func(peer) error) {
	o := s.operator
	s.look()
	before := maps.Clone(s.held)
	s.gains = 0
	o.insist(what, send)
	s.moved = time.Now()
	quiet := testkit.Scaled(time.Second, 40*time.Second) // the long one spans a round of balancing
	o.until(what+": the mover rests, and the fills are true", func() error {
		s.look()
		seen := s.overview()
		if drained != nil {
			if drain, _ := seen.Drain(drained.ID); !drain.Done {
				return fmt.Errorf("the drain is %+v", drain)
			}
		}
		if t := seen.Transfers; t == nil || t.Pins > 0 || time.Since(s.moved) < quiet {
			return fmt.Errorf("the transfers are %+v", t)
		}
		return s.checkFills(seen)
	})
	necessary := 0
	for c := range s.held {
		if !before[c] {
			necessary++
		}
	}
	s.t.Logf("%s: %d files have moved, %d were necessary", what, s.gains, necessary)
	if float64(s.gains) > 1.3*float64(necessary) {
		o.failf("%s: %d files have moved, but only %d were necessary", what, s.gains, necessary)
	}
}

// look reads the holders of all folders.
func (s *sharing) look() {
	pins, _ := query(s.operator, "the holders", func(p peer) (all []clusterapi.Pin, err error) {
		err = p.api.Allocations(p.ctx, client.Selection{}, func(pin clusterapi.Pin) error {
			all = append(all, pin)
			return nil
		})
		return all, err
	})
	held := make(map[fileCopy]bool)
	var lines []string
	for _, pin := range pins {
		lines = append(lines, fmt.Sprint(pin.Cid, pin.Allocations))
		for _, id := range pin.Allocations {
			c := fileCopy{s.fileOf[pin.Cid.String()], id.String()}
			if !held[c] && !s.held[c] {
				s.gains++
			}
			held[c] = true
		}
	}
	slices.Sort(lines)
	if now := fmt.Sprint(lines); now != s.last {
		s.last, s.moved = now, time.Now()
	}
	s.held = held
}

// checkFills compares the reported fill of each peer with the files that it holds.
func (s *sharing) checkFills(seen api.Overview) error {
	for _, p := range seen.Peers {
		var fill float64
		for c := range s.held {
			if c.peer == p.ID && c.file != nil {
				fill += float64(len(c.file.data)) / sharedDisk
			}
		}
		if math.Abs(p.Disk.Fill()-fill) > 0.05 {
			return fmt.Errorf("%s reports a fill of %.2f, want %.2f", p.Label(), p.Disk.Fill(), fill)
		}
	}
	return nil
}
