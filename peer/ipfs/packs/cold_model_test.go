package packs

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// The model shortens both delays to modelDelay rounds, and keeps snapshots for one round less.
const modelDelay = 6

// placeRules says which rules of deletion a model follows.
type placeRules struct{ token, delay bool }

// placeModel has the disks that use one store, and what each of them needs.
type placeModel struct {
	t         testing.TB
	random    *rand.Rand
	rules     placeRules
	bucket    *storetest.Store
	all       []Block
	disks     []*modelDisk // the original, and running copies
	snapshots []*modelDisk // of the original; they are not open
	hour      int
	outage    atomic.Bool
	fault     atomic.Int32 // a proxyFault
	losses    []string
}

// modelDisk is a disk with the blocks that it must have.
type modelDisk struct {
	*coldDisk
	needed map[int]bool
	hour   int // of a snapshot; the end of a running copy
	dead   atomic.Bool
	steps  int        // until the next crash
	image  *modelDisk // what the crash has left
	outage *atomic.Bool
	fault  *atomic.Int32
}

// RoundTrip keeps a crashed process from the bucket.
func (d *modelDisk) RoundTrip(r *http.Request) (*http.Response, error) {
	if !d.dead.Load() && !d.outage.Load() {
		return throughProxy(d.bucket, d.fault.Load(), r)
	}
	refusal := httptest.NewRecorder()
	storetest.Refusal{Status: http.StatusForbidden, Code: "AccessDenied"}.Write(refusal)
	return refusal.Result(), nil
}

// TestModelOfThePlace writes, collects, uploads and deletes at random, with outages, power cuts
// between any two steps, restored disks, running copies of a disk, a proxy that answers wrongly,
// and damaged objects. No disk may lose a block, and no object may stay that none needs.
// UNDERLAY_SEED replays a run.
func TestModelOfThePlace(t *testing.T) {
	seed := testkit.Seed(t)
	for run := range uint64(testkit.Scaled(2, 300)) {
		t.Run(fmt.Sprintf("seed %d", seed+run), func(t *testing.T) {
			m := runPlaceModel(t, seed+run, placeRules{token: true, delay: true})
			if len(m.losses) > 0 {
				t.Fatal(m.losses[0])
			}
			m.checkLeaks()
		})
	}
}

func TestModelOfThePlaceFailsWithoutItsRules(t *testing.T) {
	if testkit.Scaled(0, 1) == 0 {
		t.Skip("it is long; make fault runs it")
	}
	for name, rules := range map[string]placeRules{"token": {delay: true}, "delay": {token: true}} {
		const runs = 30
		failed := 0
		for run := range uint64(runs) {
			t.Run(fmt.Sprint(name, run), func(t *testing.T) {
				failed += min(1, len(runPlaceModel(t, run, rules).losses))
			})
		}
		if t.Logf("without the %s, %d of %d runs lose blocks", name, failed, runs); failed == 0 {
			t.Errorf("the model does not need the %s", name)
		}
	}
}

func runPlaceModel(t testing.TB, seed uint64, rules placeRules) *placeModel {
	m := &placeModel{t: t, random: rand.New(rand.NewPCG(seed, 2)), rules: rules,
		bucket: storetest.New(storetest.AWS())}
	for i, b := range blocks(t, byte(seed), slices.Repeat([]int{testBlock}, 60)...) {
		if i%6 == 0 {
			b = folderOf(t, b)
		}
		m.all = append(m.all, b)
	}
	first := &modelDisk{needed: map[int]bool{},
		coldDisk: &coldDisk{t: t, dir: t.TempDir(), place: bucketPlace(m.bucket), bucket: m.bucket}}
	m.disks = []*modelDisk{m.start(first)}
	for ; m.hour < 8*modelDelay && len(m.losses) == 0; m.hour++ {
		m.outage.Store(m.random.IntN(12) == 0)
		m.strike()
		fault := noFault
		if m.random.IntN(5) == 0 {
			fault = 1 + m.random.Int32N(proxyFaults-1)
		}
		m.fault.Store(fault)
		for i := range m.disks {
			m.work(i)
		}
		m.fault.Store(noFault)
		m.outage.Store(false)
		for _, d := range m.disks {
			m.heal(d)
		}
		if m.hour%3 == 0 || fault != noFault {
			m.check("in the course of time", m.disks...)
		}
		if m.random.IntN(12) == 0 && len(m.losses) == 0 {
			m.damageAndAddAgain(m.disks[0])
		}
	}
	return m
}

func (m *placeModel) start(d *modelDisk) *modelDisk {
	d.outage, d.fault, d.steps = &m.outage, &m.fault, 1+m.random.IntN(150)
	d.place.Client = &http.Client{Transport: d}
	d.free.Store(testPack)
	d.start()
	d.cold.delay, d.cold.quiet = modelDelay, modelDelay
	if !m.rules.delay {
		d.cold.delay = 0
	}
	d.onStep = func() {
		if d.steps--; d.steps == 0 {
			d.image = m.powerCut(d)
			d.dead.Store(true)
		}
	}
	m.round(d, false)
	return d
}

func (m *placeModel) stop(d *modelDisk) {
	d.dead.Store(true)
	d.onStep = nil
	_ = d.Close() // nothing uses its files again
}

// powerCut returns a disk as a power cut leaves it. Its index may be ahead of its packs.
func (m *placeModel) powerCut(d *modelDisk) *modelDisk {
	if m.random.IntN(2) == 0 {
		testkit.Must(m.t, d.index.db.LogData(nil, pebble.Sync))
	}
	image := &modelDisk{coldDisk: d.copyOf(), needed: maps.Clone(d.needed), hour: d.hour}
	for _, p := range d.packs {
		path := strings.Replace(d.path(p.number, p.class), d.dir, image.dir, 1)
		testkit.Must(m.t, os.Truncate(path, p.synced))
	}
	return image
}

// strike takes a snapshot, restores one, or starts or stops a copy.
func (m *placeModel) strike() {
	m.snapshots = slices.DeleteFunc(m.snapshots, func(s *modelDisk) bool {
		return m.hour-s.hour >= modelDelay
	})
	if len(m.disks) > 1 && m.disks[1].hour <= m.hour {
		m.stop(m.disks[1])
		m.disks = m.disks[:1]
	}
	switch event := m.random.IntN(24); {
	case event < 6:
		m.snapshots = append(m.snapshots, m.powerCut(m.disks[0]))
		m.snapshots[len(m.snapshots)-1].hour = m.hour
	case len(m.snapshots) == 0 || m.outage.Load():
	case event == 6:
		m.stop(m.disks[0])
		m.disks[0], m.snapshots = m.start(m.snapshots[0]), m.snapshots[1:]
		m.check("after a restore", m.disks[0])
	case event == 7 && len(m.disks) == 1:
		m.snapshots[0].hour = m.hour + m.random.IntN(4*modelDelay)
		m.disks, m.snapshots = append(m.disks, m.start(m.snapshots[0])), m.snapshots[1:]
	}
}

// work runs one hour of a disk. Its operations may fail in an outage, and after a crash.
func (m *placeModel) work(i int) {
	d := m.disks[i]
	ctx := m.t.Context()
	for range m.random.IntN(8) {
		n := m.random.IntN(len(m.all))
		if d.Put(Kept, m.all[n]) == nil && d.Sync() == nil {
			d.needed[n] = true
		}
	}
	if m.random.IntN(3) == 0 {
		for _, n := range slices.Sorted(maps.Keys(d.needed)) {
			if m.random.IntN(2) == 0 {
				delete(d.needed, n)
			}
		}
		m.collect(d)
	}
	if d.cold.currentHealth().renewed {
		_ = errors.Join(d.repeat(d.uploadNext), d.repeat(d.coolNext), d.Merge(ctx))
	}
	if m.fault.Load() != noFault {
		m.readWrongly(d)
	}
	m.round(d, true)
	for d.image != nil {
		m.stop(d)
		if m.random.IntN(5) == 0 && !m.outage.Load() {
			removeMatching(m.t, d.image.dir, indexPrefix)
		}
		d = m.start(d.image)
		m.disks[i] = d
	}
}

func (m *placeModel) collect(d *modelDisk) {
	var needed []Block
	for n := range d.needed {
		needed = append(needed, m.all[n])
	}
	d.sweepAllBut(needed...)
	_, _ = d.Reclaim(m.t.Context(), SweptWaste) // a later one frees the rest
}

func (m *placeModel) round(d *modelDisk, counts bool) {
	if !m.rules.token {
		for _, token := range d.objects("tokens") {
			m.bucket.Delete(token)
		}
	}
	_ = d.tryRound(counts)
	d.probes(1)
}

func (m *placeModel) check(when string, disks ...*modelDisk) {
	for _, d := range disks {
		steps := d.steps
		d.steps = math.MaxInt
		d.probes(1)
		for n := range d.needed {
			if _, err := d.Get(Cached, m.all[n].Hash); err != nil && !d.dead.Load() {
				m.losses = append(m.losses, fmt.Sprintf("hour %d, %s: block %d: %v", m.hour, when, n, err))
			}
		}
		d.steps = steps
	}
}

// checkLeaks runs the original alone until the place must have nothing but its packs.
func (m *placeModel) checkLeaks() {
	for _, d := range m.disks[1:] {
		m.stop(d)
	}
	d := m.disks[0]
	d.onStep = nil
	d.probes(1) // an outage in the last hour may have left a doubt
	for range 3*modelDelay + roundsPerDay {
		d.rounds(1)
		m.collect(d)
		d.chill()
	}
	d.verifyAll()
	if m.check("at the end", d); len(m.losses) > 0 {
		m.t.Error(m.losses[0])
	}
	used := len(d.cold.matching(func(p *pack) bool { return !p.wastes(coldWaste) }))
	packs, lists, tokens := d.objects("packs"), d.objects("lists"), d.objects("tokens")
	local := files(m.t, d.cold.store.Dir(), "")
	if len(packs) != used || len(lists) != used || len(tokens) != 1 || len(local) != used+1 {
		m.t.Errorf("%d packs are in use, but the place has %d, %d lists and %d tokens; the disk has %v",
			used, len(packs), len(lists), len(tokens), local)
	}
}
