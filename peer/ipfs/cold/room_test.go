package cold

import (
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

const mib = 1 << 20

// onVolume returns a store in a directory whose volume is described by measure.
func onVolume(t *testing.T, measure func(string) (disk.Space, error)) *Store {
	s, _ := storeIn(t, New(Options{Place: t.TempDir(), Measure: measure}), Owner{}, nil)
	return s
}

func TestRoomOfAVolume(t *testing.T) {
	const unlimited = -1
	sized := func(size, free int64) disk.Space {
		return disk.Space{Size: size * mib, Free: free * mib}
	}
	for name, row := range map[string]struct {
		volume        disk.Space
		err           error
		retired, want int64 // MiB
	}{
		"small":                   {volume: sized(20, 20), want: 18},
		"empty":                   {volume: sized(1000, 1000), want: 950},
		"huge":                    {volume: sized(1_000_000, 1000), want: 744},
		"at its reserve":          {volume: sized(1000, 50)},
		"full to the last byte":   {volume: sized(1000, 0), retired: 900},
		"with retired packs":      {volume: sized(1000, 50), retired: 10, want: 10},
		"with only retired packs": {volume: sized(1000, 50), retired: 900, want: 37},
		"without inodes":          {volume: disk.Space{Size: 99 * mib, Free: 99 * mib, Inodes: 100}},
		"without a size":          {volume: disk.Space{Unsized: true}, want: unlimited},
		"more free than its size": {volume: sized(1, 2), want: unlimited},
		"with an overflow":        {volume: sized(-1, -1), want: unlimited},
		"without statfs":          {err: syscall.ENOSYS, want: unlimited},
	} {
		t.Run(name, func(t *testing.T) {
			s := onVolume(t, func(string) (disk.Space, error) { return row.volume, row.err })
			reserve := Reserve{PackSize: mib, Retired: row.retired * mib}
			room := s.Room(reserve)
			if room.Unknown || room.Limited != (row.want >= 0) || room.Bytes != max(row.want, 0)*mib {
				t.Fatalf("got %+v, want %d MiB", room, row.want)
			}
			_, err := s.ReserveUpload(t.Context(), room.Bytes, reserve)
			testkit.Must(t, err)
			if _, err := s.ReserveUpload(t.Context(), mib, reserve); errors.Is(err,
				folder.ErrFull) != room.Limited {
				t.Errorf("a second upload, beyond the room: %v", err)
			}
		})
	}
}

func TestStoresShareTheirVolume(t *testing.T) {
	s := onVolume(t, func(string) (disk.Space, error) {
		return disk.Space{Size: 1000 * mib, Free: 950 * mib}, nil
	})
	other, _ := storeIn(t, s.place, Owner{}, nil)
	if room := other.Room(Reserve{PackSize: mib}); room.Bytes != 450*mib || !room.OnDataDisk {
		t.Errorf("%+v", room)
	}
}

func TestEmptyMountPointIsNotMeasured(t *testing.T) {
	s := onVolume(t, nil)
	reserve := Reserve{PackSize: mib}
	before := s.Room(reserve)
	testkit.Must(t, os.RemoveAll(filepath.Join(s.place.String(), s.id)))
	if err := s.Measure(t.Context()); err == nil || s.Room(reserve) != before || before.Unknown {
		t.Errorf("%+v, and then %+v: %v", before, s.Room(reserve), err)
	}
	restarted, err := s.place.Open(filepath.Dir(s.dir))
	testkit.Must(t, err)
	defer restarted.Close()
	if err := restarted.Measure(t.Context()); err == nil || !restarted.Room(reserve).Unknown {
		t.Errorf("after a restart: %+v, %v", restarted.Room(reserve), err)
	}
}

func TestHangingVolumeBlocksOneMeasurement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		resume := make(chan struct{})
		defer close(resume)
		s := onVolume(t, func(string) (disk.Space, error) {
			if calls.Add(1) > 1 {
				<-resume
			}
			return disk.Space{Size: 20 * mib, Free: 20 * mib}, nil
		})
		for range 3 {
			if err := s.Measure(t.Context()); err == nil {
				t.Error("a measurement has succeeded")
			}
		}
		if room := s.Room(Reserve{PackSize: mib}); room.Bytes != 18*mib || calls.Load() != 2 {
			t.Errorf("%+v after %d calls", room, calls.Load())
		}
	})
}

func TestRoundsGoOnWithoutRoomForANewMarker(t *testing.T) {
	bucket := storetest.New(storetest.AWS())
	s, _ := storeIn(t, placeIn(bucket), Owner{"cluster", "old"}, []byte("pack"))
	bucket.SetCapacity(bucket.Used())
	err := s.Renew(t.Context(), Owner{"cluster", "new"}, true)
	if err != nil || s.Rounds().Count != 1 {
		t.Errorf("%+v: %v", s.Rounds(), err)
	}
}
