package blocks

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/peer/ipfs/cold"
	"github.com/underlay/underlay/test/testkit"
)

// smallVolume gives a directory the size of a volume, which only root could mount.
type smallVolume struct {
	dir  string
	size atomic.Int64
}

func (v *smallVolume) measure(string) (disk.Space, error) {
	size := v.size.Load()
	space := disk.Space{Size: size, Free: size}
	err := filepath.WalkDir(v.dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if info, err := e.Info(); err == nil && !e.IsDir() { // a file may be renamed meanwhile
			space.Free -= info.Size()
		}
		return nil
	})
	return space, err
}

func TestTheVolumeBoundsAStoreWithColdPacks(t *testing.T) {
	const diskSize, volumeSize = 8 << 20, 12 << 20
	volume := &smallVolume{dir: t.TempDir()}
	volume.size.Store(volumeSize)
	s := openColdIn(t, cold.Options{Place: volume.dir, Measure: volume.measure},
		Limits{Max: diskSize, Cold: 1 << 40}, nil)
	free, err := s.FreeSpace()
	if limit, byPlace := s.ColdLimit(); err != nil || !byPlace || free < diskSize ||
		limit > diskSize+volumeSize {
		t.Fatalf("%d of %d bytes are free: %v", free, limit, err)
	}

	var refusal error
	testkit.Eventually(t, time.Minute, "a full place", func() bool {
		_, refusal = fill(t, s)
		status := s.Tier().Status()
		return errors.Is(status.Failure, folder.ErrFull)
	})
	if !errors.Is(refusal, ErrFull) || !strings.Contains(refusal.Error(), "volume") {
		t.Error(refusal)
	}
	if left, err := volume.measure(""); err != nil || left.Free < 1<<20 {
		t.Errorf("the volume has %d bytes left: %v", left.Free, err)
	}
	key, _ := content(t, 0, 256<<10)
	if _, err := s.Get(t.Context(), key); err != nil || s.Stats().Cold == 0 {
		t.Errorf("a read of the oldest block, with %+v: %v", s.Stats(), err)
	}

	volume.size.Store(10 * volumeSize)
	testkit.Eventually(t, time.Minute, "room on the larger volume", func() bool {
		status := s.Tier().Status()
		free, _ := s.FreeSpace()
		return status.Failure == nil && free > 5*volumeSize
	})
}
