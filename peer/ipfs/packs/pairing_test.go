package packs

import (
	"os"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// Only a start with the pins of the last stop needs no check.
func TestMarkCoversOnlyItsOwnPins(t *testing.T) {
	for name, c := range map[string]struct {
		atClose, atOpen Fingerprint
		losses          uint64
	}{
		"the same pins":   {Fingerprint{1}, Fingerprint{1}, 0},
		"other pins":      {Fingerprint{1}, Fingerprint{2}, 1},
		"the mark of 0.6": {Fingerprint{}, Fingerprint{1}, 1},
		"unknown pins":    {Fingerprint{}, Fingerprint{}, 1},
	} {
		o := Options{Dir: t.TempDir(),
			PinFiles: PinFiles{AtOpen: c.atOpen, AtClose: func() Fingerprint { return c.atClose }}}
		var losses Losses
		for range 2 {
			s, err := Open(o)
			testkit.Must(t, err)
			losses = s.Losses()
			s.MarkChecked(losses, true)
			closeStore(t, s)
		}
		if losses.Unlisted != c.losses {
			t.Errorf("%s: the start counts %d losses, want %d", name, losses.Unlisted, c.losses)
		}
	}
}

// The packs of both stores have the same names and lengths.
func TestForeignIndexIsRebuilt(t *testing.T) {
	own, other := openStore(t, t.TempDir()), openStore(t, t.TempDir())
	here, there := blocks(t, 1, 100, 200), blocks(t, 2, 100, 200)
	put(t, own, Kept, here...)
	put(t, other, Kept, there...)
	closeStore(t, own)
	closeStore(t, other)
	removeAll(t, own.indexDir(1))
	testkit.Must(t, os.Rename(other.indexDir(1), own.indexDir(1)))
	own = openStore(t, own.opts.Dir)
	if _, err := own.Keep(there[0].Hash); err == nil {
		t.Error("a block of the other store counts as stored")
	}
	want(t, own, here, len(here), "with a foreign index")
}
