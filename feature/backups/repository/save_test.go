package repository

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs/carfile"
	"github.com/underlay/underlay/test/testkit"
)

func TestEveryShapeOfContentComesBack(t *testing.T) {
	w := newWorld(t)
	pin := func(name string, c cid.Cid, direct bool) {
		w.roots = append(w.roots, Root{Cid: c, Direct: direct, Name: name})
	}
	store := func(codec, hash uint64, data []byte) cid.Cid {
		c, err := cid.V1Builder{Codec: codec, MhType: hash}.Sum(data)
		testkit.Must(t, err)
		w.blocks[c] = data
		return c
	}
	w.packSize = 2 * windowBytes
	pin("larger than a pack", w.leaf("large", 3*windowBytes).Cid(), false)
	var beyond []ipld.Node // their pack is larger than a window
	for i := range 40 {
		beyond = append(beyond, w.leaf(fmt.Sprint(i), smallBlock))
	}
	pin("across windows", w.parent(beyond...).Cid(), false)
	pin("empty", w.leaf("", 0).Cid(), false)
	toLeaf := testkit.CBORLink(w.leaf("below CBOR", 10).Cid())
	pin("CBOR", store(cid.DagCBOR, multihash.SHA2_512, toLeaf), false)
	pin("inline", store(cid.DagCBOR, multihash.IDENTITY,
		testkit.CBORLink(w.leaf("b", 1).Cid())), false)
	pin("undecodable", store(cid.DagProtobuf, multihash.SHA2_256, []byte("no protobuf")), true)
	unsaved := merkledag.NewRawNode([]byte("never stored"))
	pin("direct", w.parent(unsaved).Cid(), true)
	both := w.parent(w.leaf("below both", 1))
	pin("direct, and below another", both.Cid(), true)
	pin("the other", w.parent(both).Cid(), false)
	diamonds := w.leaf("bottom", 1)
	for range 200 { // a walk that forgot its blocks would take 2^200 steps
		diamonds = w.parent(diamonds, diamonds)
	}
	pin("diamonds", diamonds.Cid(), false)

	s := w.save()
	if !s.Complete || s.Lacking != 0 || s.Roots != len(w.roots) || len(w.problems) > 0 {
		t.Fatalf("saved %+v with the problems %v", s, w.problems)
	}
	if lost := w.lostIn(s, w.roots); lost != nil {
		t.Errorf("lost %q", lost)
	}
	seen := cid.NewSet()
	for _, path := range w.files(packsDir) { // other tools can read the packs
		file, err := os.Open(path)
		testkit.Must(t, err)
		in, err := carfile.Open(file)
		testkit.Must(t, err)
		_, err = in.Import(t.Context(), func(b blocks.Block) error {
			if !seen.Visit(b.Cid()) {
				t.Errorf("block %s was written twice", b.Cid())
			}
			return nil
		})
		testkit.Must(t, errors.Join(err, file.Close()))
	}
	w.with(t.TempDir(), func(repo *Repository) {
		state, err := repo.State(t.Context(), s, false)
		testkit.Must(t, err)
		defer state.Close()
		if got, err := io.ReadAll(state.Open()); err != nil || string(got) != fmt.Sprint(w.roots) {
			t.Errorf("the state is %q, %v", got, err)
		}
	})
}

func TestOnlyNewBlocksAreRead(t *testing.T) {
	w := newWorld(t)
	_, leaves := w.pinFile("first", 50)
	w.save()
	for _, dir := range []string{w.dir, t.TempDir()} { // another member has no catalog
		w.dir = dir
		if w.save(); w.reads.Load() != 0 {
			t.Errorf("a backup without changes has read %d blocks", w.reads.Load())
		}
	}
	next := w.parent(append(leaves[1:], w.leaf("changed", 1<<10))...)
	w.roots = append(w.roots, Root{Cid: next.Cid(), Name: "next"})
	if s := w.save(); w.reads.Load() != 2 || w.lostIn(s, w.roots) != nil {
		t.Errorf("a backup of two new blocks has read %d", w.reads.Load())
	}
}

func TestUnreadableContentIsReportedAndTheRestSaved(t *testing.T) {
	for name, c := range map[string]struct {
		damage func(w *world, leaf cid.Cid)
		reason string
	}{
		"no member has it":   {func(w *world, leaf cid.Cid) { delete(w.blocks, leaf) }, "no member"},
		"its holder is down": {func(w *world, leaf cid.Cid) { w.unreachable[leaf] = true }, "answered"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			bad, leaves := w.pinFile("bad", 5)
			w.roots = append(w.roots, Root{Cid: w.parent(bad).Cid(), Name: "above it"})
			w.pinFile("good", 5)
			c.damage(w, leaves[2].Cid())
			s, want := w.save(), []string{"above it", "bad"}
			if got := w.affected(); !slices.Equal(got, want) || s.Lacking != 2 || s.Complete ||
				!strings.Contains(w.problems[0].Reason, c.reason) {
				t.Errorf("saved %+v, and reported %q", s, got)
			}
			if lost := w.lostIn(s, w.roots); !slices.Equal(lost, []string{"bad", "above it"}) {
				t.Errorf("lost %q", lost)
			}
			clear(w.unreachable)
			w.blocks[leaves[2].Cid()] = leaves[2].RawData()
			if s := w.save(); !s.Complete || s.Lacking != 0 || w.reads.Load() != 1 {
				t.Errorf("the next backup is %+v, and has read %d blocks", s, w.reads.Load())
			}
		})
	}
}

func TestContentThatIsCollectedDuringABackupLeavesNoHole(t *testing.T) {
	w := newWorld(t)
	root, _ := w.pinFile("removed", 3)
	w.pinFile("kept", 3)
	w.captured = func() {
		w.unpin("removed")
		delete(w.blocks, root.Cid())
	}
	if s := w.save(); s.Lacking != 0 || s.Roots != 1 || len(w.problems) > 0 {
		t.Errorf("saved %+v with the problems %v", s, w.problems)
	}
}

func TestAKilledBackupResumes(t *testing.T) {
	w := newWorld(t)
	w.pinFile("file", 90) // 30 packs
	w.folder.left.Store(40)
	if _, err := w.trySave(); !errors.Is(err, errKilled) || len(w.files(snapshotsDir)) > 0 {
		t.Fatalf("the killed backup returned %v, and left %q", err, w.files(snapshotsDir))
	}
	w.folder.left.Store(1 << 60)
	w.dir = t.TempDir()
	if s := w.save(); w.reads.Load() > 45 || w.lostIn(s, w.roots) != nil {
		t.Errorf("the second attempt has read %d of 91 blocks", w.reads.Load())
	}
}

func TestAReplacedWriterChangesNoSnapshot(t *testing.T) {
	w := newWorld(t)
	w.pinFile("file", 3)
	w.save()
	w.save()
	w.deposed = true
	_, saveErr := w.trySave()
	_, pruneErr := w.prune(Retention{Last: 1})
	if n := len(w.files(snapshotsDir)); saveErr == nil || pruneErr == nil || n != 2 {
		t.Errorf("it has left %d snapshots, with the errors %v and %v", n, saveErr, pruneErr)
	}
}

func TestTheReaderServesNoRemovedContent(t *testing.T) {
	w := newWorld(t)
	removed, _ := w.pinFile("removed", 1)
	kept, _ := w.pinFile("kept", 1)
	w.save() // one pack has both
	w.unpin("removed")
	w.read(w.save(), func(r *Reader) {
		for node, want := range map[ipld.Node]bool{removed: false, kept: true} {
			if data, err := r.Get(t.Context(), node.Cid()); err != nil || (data != nil) != want {
				t.Errorf("block %s: got %q, %v; served should be %t", node.Cid(), data, err, want)
			}
		}
	})
}

// Backups and prunes are killed at random writes, and change hands. Every visible snapshot must
// restore all that the cluster had at its time.
func TestModel(t *testing.T) {
	for seed := range uint64(testkit.EnvInt(t, "UNDERLAY_REPOSITORY_SEEDS", 1)) {
		random, w := rand.New(rand.NewPCG(seed, 0)), newWorld(t)
		dirs := []string{t.TempDir(), t.TempDir()}
		had := make(map[string][]Root)
		for range 25 {
			for range random.IntN(4) {
				name := fmt.Sprint("file", random.IntN(12)) // removed content comes back
				if w.unpin(name); random.IntN(3) > 0 {
					w.pinFile(name, 1+random.IntN(8))
				}
			}
			w.dir = dirs[random.IntN(len(dirs))]
			w.folder.left.Store(random.Int64N(30))
			s, err := w.trySave()
			if err == nil {
				had[s.ID] = slices.Clone(w.roots)
			}
			w.folder.left.Store(random.Int64N(20))
			_, pruneErr := w.prune(Retention{Last: 1 + random.IntN(3)})
			for _, err := range []error{err, pruneErr} {
				if err != nil && !errors.Is(err, errKilled) {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
			w.checkAll(seed, had)
		}
	}
}

func (w *world) checkAll(seed uint64, had map[string][]Root) {
	for _, s := range w.assessed() {
		roots, acknowledged := had[s.ID]
		if lost := w.lostIn(s, roots); lost != nil || !acknowledged || !s.Complete ||
			len(w.problems) > 0 {
			w.t.Fatalf("seed %d: snapshot %s has lost %q: %v", seed, s.ID, lost, w.problems)
		}
	}
}

func TestABackupNoticesAnotherWriter(t *testing.T) {
	for want, disturb := range map[error]func(w *world) error{
		errDisappeared: func(w *world) error { return os.Remove(w.files(packsDir)[0]) },
		errOtherWriter: func(w *world) error {
			return w.folder.Put(t.Context(), snapshotFile(newName(time.UnixMilli(w.clock.Load()))), nil)
		},
	} {
		w := newWorld(t)
		w.pinFile("file", 9)
		w.save()
		w.captured = func() { testkit.Must(t, disturb(w)) }
		if _, err := w.trySave(); !errors.Is(err, want) {
			t.Errorf("got %v, want: %v", err, want)
		}
	}
}

// A new state helps if content was removed during the backup, but not if it has never arrived.
func TestUnavailablePinCausesNoSecondRound(t *testing.T) {
	for neverFound, want := range map[bool]int{true: 1, false: maxRounds} {
		w, rounds := newWorld(t), 0
		root, _ := w.pinFile("unavailable", 1)
		delete(w.blocks, root.Cid())
		if neverFound {
			w.neverFound = root.Cid()
		}
		w.captured = func() { rounds++ }
		if s := w.save(); rounds != want || s.Lacking != 1 || s.Complete {
			t.Errorf("never found: %t; %d rounds have saved %+v", neverFound, rounds, s)
		}
	}
}
