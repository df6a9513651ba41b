package itest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// unwritable makes a volume of a running peer refuse writes.
type unwritable func(t *testing.T, c *Cluster, d *disk) (cure func())

func turnsReadOnly(t *testing.T, _ *Cluster, d *disk) func() {
	return testkit.MakeReadOnly(t, d.dir)
}

// fillsUp restarts the peer, because a running database has reserved space for its log.
func fillsUp(t *testing.T, c *Cluster, d *disk) func() {
	c.Stop(c.Peers[0])
	fillSpace(t, d.dir)
	c.RestartReady(c.Peers[0])
	return func() { testkit.Must(t, os.RemoveAll(filepath.Join(d.dir, "other"))) }
}

// One database refuses writes until its peer is stopped. Content that was acknowledged meanwhile
// survives the next start and a collection.
func TestSickVolumeAtAStop(t *testing.T) {
	t.Parallel()
	if err := CheckDisks(); err != nil {
		t.Skip(err)
	}
	const inCI = "ipfs/underlay-pins read-only"
	for _, folder := range []string{"ipfs/underlay-pins", "ipfs/datastore", "ipfs/packs/index-1",
		"cluster/state"} {
		for kind, fault := range map[string]unwritable{"read-only": turnsReadOnly, "full": fillsUp} {
			if name := folder + " " + kind; testkit.FaultMode() || name == inCI {
				t.Run(name, func(t *testing.T) { testSickVolumeAtAStop(t, "", folder, fault) })
			}
		}
	}
	if testkit.FaultMode() { // the upgrade must find the pins that release 0.7 has failed to save
		t.Run("before the upgrade", func(t *testing.T) {
			testSickVolumeAtAStop(t, releaseProgram(t, "0.7"), "ipfs/underlay-pins", turnsReadOnly)
		})
	}
}

func testSickVolumeAtAStop(t *testing.T, program, folder string, fault unwritable) {
	t.Parallel()
	c := newSite(t, 1)
	p := c.machines[0]
	p.program = program
	c.found(1)
	c.Stop(p)
	d := newDisk(t, filepath.Join(c.Dir, "image"), filepath.Join(c.Dir, "volume"), 300<<20)
	path, moved := filepath.Join(p.dir, "data", folder), filepath.Join(d.dir, "database")
	c.must(nil, errors.Join(os.CopyFS(moved, os.DirFS(path)), os.RemoveAll(path)))
	c.must(nil, os.Symlink(moved, path))
	t.Cleanup(c.close) // before the disk is unmounted
	c.RestartReady(p)

	files := make(map[string][]byte)
	write := func() {
		content := testkit.Noise(uint64(len(files)), 300<<10)
		cid, err := p.Add(content, "")
		if err == nil {
			files[cid] = content
			err = p.WriteFile(fmt.Sprint("/", len(files)), slices.Concat(content[1:], content))
		}
		if err != nil { // a refusal loses nothing
			t.Logf("write %d is refused: %v", len(files), err)
		}
	}
	write()
	cure := fault(t, c.Cluster, d)
	c.must(nil, p.collect()) // it waits for the comparison of the pins
	write()
	c.Stop(p)
	cure()
	if log := p.log(t); !strings.Contains(log, "the latest changes are not saved") {
		t.Fatalf("the volume has refused nothing:\n%s", log)
	}
	p.program = ""
	c.RestartReady(p)
	Eventually(t, time.Minute, p.collect)
	for cid := range files {
		c.must(nil, p.hasDAG(cid))
	}
	c.must(nil, c.checkFilesHeld())
	for cid := range files {
		Eventually(t, time.Minute, func() error { return p.PinnedOn(cid, 1) })
	}
}
