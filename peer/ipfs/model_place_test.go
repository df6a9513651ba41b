package ipfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

// TestCollectorModel holds with cold packs too. Packs go to a place meanwhile, which fails or loses
// objects, and the scheduled collections run among the others.
func TestCollectorModelWithAPlace(t *testing.T) {
	t.Parallel()
	first, count := testkit.Seeds(t, 1, 60)
	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			place := newTestPlace(t, 400)
			place.round = 500 * time.Millisecond // so that packs are rewritten too
			m := newModel(t, seed, place)
			for range 400 {
				m.stepWithPlace()
				m.check()
			}
			// A crash can leave an unknown object. Taken in later, it would bring garbage back.
			m.stopPlace()
			testkit.Must(t, place.store.ListCold(t.Context()))
			m.settle()
		})
	}
}

func (m *model) stepWithPlace() {
	switch n := m.random.IntN(200); {
	case n < 8:
		m.place.cool(m.place.fillPack())
	case n < 11:
		m.outage()
	case n < 13:
		m.loseObjects()
	case n < 25:
		m.collectOnSchedule()
	case n < 27:
		m.crash()
	default:
		m.step()
	}
}

// collectOnSchedule runs a weekly collection, or the one after blocks have come back.
func (m *model) collectOnSchedule() {
	k := m.maintainer.(*packMaintainer)
	schedule, err := k.store.SweepSchedule()
	testkit.Must(m.T, err)
	m.mustUnlessAway(k.removeReleasedAndSweep(m.Context(), func(g packs.Garbage) error {
		if m.random.IntN(4) > 0 {
			return k.sweepWeekly(m.Context(), g, schedule, 0)
		}
		schedule.RevivedBefore = g.Before
		return k.sweepRevived(m.Context(), g, schedule)
	}))
}

// mustUnlessAway accepts a failure of the place during an outage, and reports whether err is nil.
func (m *model) mustUnlessAway(err error) bool {
	m.Helper()
	if !m.away || !errors.Is(err, packs.ErrCannotRead) {
		testkit.Must(m.T, err)
	}
	return err == nil
}

// outage takes the place away for some steps. The copies that count meanwhile can be read, none
// becomes partial, and all count afterwards.
func (m *model) outage() {
	m.place.cool(m.place.fillPack()) // so that a start needs the place
	m.place.unmount(true)
	m.away = true
	for range m.random.IntN(30) {
		switch n := m.random.IntN(20); {
		case n == 0 && len(m.lost) == 0:
			m.kill()
			m.start()
			for root := range m.pinset { // as the reconciler does for pins that it cannot restore yet
				defer m.pins.Hold(root)()
			}
		case n < 3:
			m.collect()
		case n < 5:
			m.collectOnSchedule()
		case n < 8:
			k := m.maintainer.(*packMaintainer)
			m.mustUnlessAway(k.checkCopies(m.Context(), func(context.Context) error { return nil }))
			m.fillCache()
		default:
			m.clientStep()
		}
		m.check()
		m.checkCounted()
		if _, partial := m.pins.proofs.summary(); partial > 0 {
			m.Fatalf("the outage has made %d pins partial", partial)
		}
	}
	m.place.mount()
	m.away = false
	m.reconcile()
	m.checkCounted()
}

// loseObjects loses some packs in the place, and repairs them.
func (m *model) loseObjects() {
	m.loseWhileRunning(func() {
		objects, err := filepath.Glob(filepath.Join(m.place.dir, "*", "packs", "*.car"))
		testkit.Must(m.T, err)
		for _, path := range objects {
			if m.random.IntN(2) == 0 {
				testkit.Must(m.T, os.Remove(path))
			}
		}
		testkit.Must(m.T, m.place.store.ListCold(m.Context()))
	})
	m.repairInTwoParts()
}

// A crash must not bring back a pin whose block has been removed since its unpin.
func TestBlockRmAfterAnUnpinSurvivesACrash(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) { // some kills sync the pins themselves
		m := newModel(t, seed, newTestPlace(t, 400))
		leaf := m.all[0]
		m.put(m.Context(), leaf)
		m.pin(leaf)
		testkit.Must(t, m.pins.pinner.Flush(m.Context()))
		m.unpin(leaf)
		removal := m.node.Blockstore.GCLock(m.Context())
		testkit.Must(t, m.node.Blockstore.DeleteBlock(m.Context(), leaf))
		removal.Unlock(m.Context())
		m.place.cool(m.place.fillPack()) // this syncs the index
		m.kill()
		m.start()
		m.check()
	}
}
