package itest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// unwritable is a way in which a volume refuses writes while its peer runs.
type unwritable func(t *testing.T, d *disk) (cure func())

func turnsReadOnly(t *testing.T, d *disk) func() { return testkit.MakeReadOnly(t, d.dir) }

func fillsUp(t *testing.T, d *disk) func() {
	fillSpace(t, d.dir)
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
	// The upgrade must find the pins that the previous release has failed to save.
	t.Run("before the upgrade", func(t *testing.T) {
		testSickVolumeAtAStop(t, Previous(t), "ipfs/underlay-pins", turnsReadOnly)
	})
}

func testSickVolumeAtAStop(t *testing.T, program, folder string, fault unwritable) {
	t.Parallel()
	c := newSite(t, 1)
	p := c.machines[0]
	p.program = program
	c.found(1)
	c.Stop(p)
	path, saved := filepath.Join(p.dir, "data", folder), filepath.Join(c.Dir, "saved")
	c.must(nil, os.Rename(path, saved))
	d := newDisk(t, filepath.Join(c.Dir, "image"), path, 300<<20)
	c.must(nil, os.CopyFS(path, os.DirFS(saved)))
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
	c.must(nil, p.collect()) // it waits for the comparison of the pins
	cure := fault(t, d)
	write()
	c.Stop(p)
	cure()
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
