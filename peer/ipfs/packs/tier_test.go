package packs

import (
	"errors"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

func TestADoubtEndsOnlyWithAListingAndAProbe(t *testing.T) {
	failure := errors.New("no answer")
	fail := func(h *placeHealth) { h.noteProbe(failure) }
	pass := func(h *placeHealth) { h.noteProbe(nil) }
	doubt := func(h *placeHealth) { h.noteDoubt(failure) }
	list := func(h *placeHealth) { h.listed = time.Now() }
	var h placeHealth
	for i, step := range []struct {
		event func(*placeHealth)
		want  placeState
	}{
		{fail, placeTrusted}, {pass, placeTrusted}, {fail, placeTrusted}, {fail, placeDown},
		{doubt, placeDown}, {pass, placeInDoubt}, {pass, placeInDoubt}, {list, placeInDoubt},
		{fail, placeInDoubt}, {pass, placeTrusted}, {doubt, placeInDoubt},
	} {
		step.event(&h)
		if h.state != step.want || h.trusted() != (h.doubt == nil) {
			t.Fatalf("step %d: got %+v, want the state %d", i, h, step.want)
		}
	}
}

func TestAPackWithAFileAndAnObjectCannotVanishInOneStep(t *testing.T) {
	e := tierEntry{number: 1, state: packUploaded}
	defer func() {
		if recover() == nil {
			t.Errorf("the pack is %s", e.state)
		}
	}()
	e.become(packGone)
}

func TestAListingDoesNotJudgeAnObjectThatIsNewerThanItself(t *testing.T) {
	d := withBucket(t)
	d.free.Store(1 << 30)
	d.putCold(1, 1)
	known := d.cold.packs.matching(tierEntry.hasLiveObject)
	listing, err := d.cold.store.Packs(t.Context())
	testkit.Must(t, err)

	testkit.Must(t, d.cold.discardObject(known[0].number, known[0].object))
	d.free.Store(1)
	d.chill()
	_, err = d.cold.judge(known, listing.Objects)
	if state := d.cold.entry(known[0].number).state; err != nil || state != packCold {
		t.Errorf("the pack that was uploaded again is %s: %v", state, err)
	}
}

func TestABlockThatHasReturnedStaysAfterAPowerCut(t *testing.T) {
	d := withBucket(t)
	all := d.putCold(1, 1)
	key := d.objects("packs")[0]
	content, _ := d.bucket.Get(key)
	d.bucket.Put(key, append([]byte(header), make([]byte, len(content)-len(header))...))
	want(t, d.Store, all, 0, "with a damaged object")

	d.bucket.Put(key, content)
	testkit.Must(t, d.cold.recheck(t.Context()))
	want(t, d.copyOf().start().Store, all, len(all), "after a power cut")
}
