package packs

import (
	"testing"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

func TestAnEmptyPackStaysForEightDaysOfRounds(t *testing.T) {
	d := withBucket(t)
	d.putCold(1, 1)
	d.sweepAllBut()
	d.rounds(RetiredRounds - 10)
	for range 3 { // a start is no round
		d.restart()
		testkit.Must(t, d.tryRound(false))
	}
	d.rounds(10)
	if len(d.objects("packs")) != 1 || d.status().Retired == 0 {
		t.Fatalf("before its time: %+v", d.status())
	}
	d.rounds(1)
	if left := d.bucket.List(""); len(left) != 2 || d.status().Packs > 0 { // a marker and a token
		t.Errorf("the place has %v", left)
	}
}

func shorten(disks ...*coldDisk) {
	for _, d := range disks {
		d.cold.delay, d.cold.quiet = modelDelay, modelDelay
	}
}

func TestTwoRunningCopiesOfADiskDeleteNothing(t *testing.T) {
	original := withBucket(t)
	all := original.putCold(1, 2)
	shorten(original)
	original.rounds(2 * modelDelay)
	rehearsal := original.copyOf().start()
	shorten(rehearsal)
	rehearsal.sweepAllBut()
	for range 3 * modelDelay {
		rehearsal.rounds(1)
		original.rounds(1)
	}
	want(t, original.Store, all, len(all), "beside a copy")
	if !original.status().OtherDisk || !rehearsal.status().OtherDisk {
		t.Error("the status does not name the other disk")
	}
	original.sweepAllBut()
	original.rounds(modelDelay + 2)
	if left := original.bucket.List(""); len(left) != 2 || original.status().OtherDisk {
		t.Errorf("after the copy has stopped, the place has %v", left)
	}
}

func TestARestoredDiskHasTheOldAndTheNewPacks(t *testing.T) {
	d := withBucket(t)
	shorten(d)
	old := d.putCold(1, 2)
	d.rounds(2 * modelDelay)
	snapshot := d.copyOf()
	d.sweepAllBut()
	folder := folderOf(t, old[0])
	put(t, d.Store, Kept, folder)
	recent := append(d.putCold(2, 2)[:7], folder)
	d.rounds(modelDelay - 1)
	closeStore(t, d.Store)

	d = snapshot.start()
	if d.status().Doubt == nil {
		t.Error("it does not begin in doubt")
	}
	d.probes(1)
	want(t, d.Store, append(old, recent...), len(old)+len(recent), "after the listing")
	if !d.Intact() || d.status().Revivals == 0 {
		t.Errorf("%+v", d.status())
	}
	d.goDown()
	want(t, d.Store, []Block{folder}, 1, "a folder that was read once")
}

func TestARebuiltIndexEndsARetirement(t *testing.T) {
	d := withBucket(t)
	shorten(d)
	all := d.putCold(1, 1)
	d.sweepAllBut()
	d.rounds(modelDelay)
	closeStore(t, d.Store)
	removeMatching(t, d.dir, indexPrefix)
	shorten(d.start())
	put(t, d.Store, Kept, all...) // it relies on the pack
	d.rounds(2 * modelDelay)
	want(t, d.Store, all, len(all), "after the time of its deletion")
}

func TestALockedObjectIsDeletedOnALaterDay(t *testing.T) {
	d := withBucket(t)
	shorten(d)
	d.putCold(1, 1)
	d.bucket.Lock("", storetest.R2().Locks[0])
	d.sweepAllBut()
	d.rounds(2 * modelDelay)
	d.restart()
	shorten(d)
	d.rounds(1)
	if status := d.status(); len(d.objects("packs")) != 1 || status.Packs > 0 || status.Failure != nil {
		t.Fatalf("while it is locked: %+v", status)
	}
	d.bucket.Unlock()
	d.rounds(roundsPerDay)
	if left := d.bucket.List(""); len(left) != 2 {
		t.Errorf("the place has %v", left)
	}
}
