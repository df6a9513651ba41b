package packs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// packState says where the blocks of a pack are: in its local file, in its object, or in both.
type packState uint8

const (
	// packLocal has only its file. Every pack that the store writes begins so.
	packLocal packState = iota
	// packUploading has its file, and the place may have a part or all of its object.
	packUploading
	// packStaying has only its file, for good, because nearly all its blocks have links.
	packStaying
	// packUploaded has its file and its object. Reads use the file.
	packUploaded
	// packCold has only its object.
	packCold
	// packAbsent is a cold pack whose object the last listing has missed. Its blocks count as lost.
	packAbsent
	// packGone has neither. Its number is never used again.
	packGone
	packStates
)

// String returns the name of the state.
func (s packState) String() string {
	return [...]string{"local", "uploading", "staying", "uploaded", "cold", "absent", "gone"}[s]
}

// mayBecome is the list of all transitions. A start also uses those from packLocal, to put each
// pack into its stored state.
func (s packState) mayBecome(to packState) bool {
	switch s {
	case packLocal:
		// An object that is taken in gets a new number, and is cold at once.
		return to == packUploading || to == packStaying || to == packUploaded || to == packCold
	case packUploading:
		// It is local again if its file was cut short during the upload.
		return to == packUploaded || to == packStaying || to == packLocal || to == packGone
	case packStaying:
		return to == packGone
	case packUploaded:
		// It is local again if its object is missing or wrong.
		return to == packCold || to == packLocal
	case packCold:
		return to == packAbsent || to == packGone
	case packAbsent:
		return to == packCold || to == packGone
	}
	return false
}

// hasObject reports whether the upload of a pack is complete and recorded.
func (s packState) hasObject() bool { return s == packUploaded || s.isCold() }

// isCold reports whether a pack is cold or absent: it has an object, and no file.
func (s packState) isCold() bool { return s == packCold || s == packAbsent }

// object is the uploaded copy of a pack. Its name and its size never change.
type object struct {
	name string
	size int64

	seen   atomic.Pointer[time.Time] // when the place last had it
	asking sync.Mutex                // held by the one caller that asks for it
}

// tierEntry is the tier's record of a pack. Only packTable has the current one. Everybody else gets
// a copy, which stays current only while the local store is locked.
type tierEntry struct {
	number uint32
	// state is changed only by become.
	state packState
	// uploadName is the name of the future object. It is set if and only if state is packUploading.
	// Every attempt sends the same bytes under this name.
	uploadName string

	// object is set if and only if state.hasObject(). Without it, the fields below are zero.
	object *object
	// packRecord has the live bytes that the index has in the pack. The local store reports each
	// change, see noteLive.
	packRecord
	// listBytes is the length of the local copy of the object's list.
	listBytes int64
	// retiredAt is one more than the round that has found the pack empty, or 0. It is 0 unless
	// state.isCold(). An object is deleted only while it is not 0.
	retiredAt uint64
}

// become changes the state, and clears the fields that the new state does not have. The caller sets
// those that it gains. A forbidden transition is a bug that could lose blocks, so become panics.
func (e *tierEntry) become(to packState) {
	if !e.state.mayBecome(to) {
		panic(fmt.Sprintf("pack %d is %s, and cannot become %s", e.number, e.state, to))
	}
	if !e.state.hasObject() || !to.hasObject() {
		*e = tierEntry{number: e.number}
	}
	e.state = to
}

// isNeededCold reports whether the place has the only copy of some blocks of the pack.
func (e tierEntry) isNeededCold() bool { return e.state == packCold && e.live > 0 }

// hasLiveObject reports whether the place should have live blocks of the pack, with or without a
// local file.
func (e tierEntry) hasLiveObject() bool {
	return (e.state == packUploaded || e.state == packCold) && e.live > 0
}

// isEmptyCold reports whether the pack has no file, and the index has no block in it.
func (e tierEntry) isEmptyCold() bool { return e.state.isCold() && e.live <= 0 }

// coldTotals are running totals over all packs with an object.
type coldTotals struct {
	packs, bytes, live, listBytes int64
	cold, coldLive                int64 // of the packs without a local file
	absent                        int64 // absent packs with live blocks
	retired                       int64 // bytes of empty cold packs
}

func (t *coldTotals) add(e tierEntry, sign int64) {
	if !e.state.hasObject() {
		return
	}
	live := max(e.live, 0)
	t.listBytes += sign * e.listBytes
	if e.state.isCold() {
		t.cold += sign
	}
	if e.state == packAbsent {
		t.absent += sign * min(live, 1)
		return
	}
	t.packs += sign
	t.bytes += sign * e.object.size
	t.live += sign * live
	if e.state == packCold {
		t.coldLive += sign * live
	}
	if e.isEmptyCold() {
		t.retired += sign * e.object.size
	}
}

// packTable has the tier's entries. Its methods may be called from any goroutine, and do no I/O.
type packTable struct {
	mu sync.RWMutex // guards all fields; no other lock is taken under it

	// entries has no pack that is packLocal or packGone.
	entries map[uint32]tierEntry
	// byState has the numbers of entries, so that jobs of the disk need not visit the cold packs.
	byState [packStates]map[uint32]bool
	// totals is the sum of entries.
	totals coldTotals
	// doomed has the names of the objects whose deletion has begun. Their packs are gone, and no
	// listing takes them in.
	doomed map[string]bool
}

func newPackTable() *packTable {
	t := &packTable{entries: make(map[uint32]tierEntry), doomed: make(map[string]bool)}
	for state := range t.byState {
		t.byState[state] = make(map[uint32]bool)
	}
	return t
}

// get returns the entry of a pack. A pack without one, even a gone one, reads as packLocal.
func (t *packTable) get(number uint32) tierEntry {
	t.mu.RLock()
	defer t.mu.RUnlock()
	e := t.entries[number]
	e.number = number
	return e
}

// change lets edit alter the entry of a pack. It is the only writer of entries.
func (t *packTable) change(number uint32, edit func(*tierEntry)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.entries[number]
	e.number = number
	t.totals.add(e, -1)
	delete(t.byState[e.state], number)
	edit(&e)
	if e.state == packLocal || e.state == packGone {
		delete(t.entries, number)
		return
	}
	t.entries[number] = e
	t.byState[e.state][number] = true
	t.totals.add(e, 1)
}

// become is change for a transition in which the entry gains no field.
func (t *packTable) become(number uint32, to packState) {
	t.change(number, func(e *tierEntry) { e.become(to) })
}

func (t *packTable) sum() coldTotals {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.totals
}

// numbersIn returns the packs in some states, oldest first.
func (t *packTable) numbersIn(states ...packState) (all []uint32) {
	t.mu.RLock()
	for _, state := range states {
		all = slices.AppendSeq(all, maps.Keys(t.byState[state]))
	}
	t.mu.RUnlock()
	slices.Sort(all)
	return all
}

// matching returns the matching packs that have an object, oldest first.
func (t *packTable) matching(matches func(tierEntry) bool) (all []tierEntry) {
	t.mu.RLock()
	for _, e := range t.entries {
		if e.state.hasObject() && matches(e) {
			all = append(all, e)
		}
	}
	t.mu.RUnlock()
	slices.SortFunc(all, func(a, b tierEntry) int { return cmp.Compare(a.number, b.number) })
	return all
}

// someLiveObjects returns up to limit objects that have live blocks and are not absent.
func (t *packTable) someLiveObjects(limit int) (some []*object) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, e := range t.entries {
		if e.hasLiveObject() {
			some = append(some, e.object)
		}
		if len(some) == limit {
			break
		}
	}
	return some
}

// knownNames returns the names of the objects that the disk has recorded, uploads or deletes.
func (t *packTable) knownNames() map[string]bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	names := maps.Clone(t.doomed)
	for _, e := range t.entries {
		if e.state.hasObject() {
			names[e.object.name] = true
		} else if e.state == packUploading {
			names[e.uploadName] = true
		}
	}
	return names
}

func (t *packTable) doomedNames() []string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Collect(maps.Keys(t.doomed))
}

func (t *packTable) addDoomed(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.doomed[name] = true
}

func (t *packTable) removeDoomed(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.doomed, name)
}
