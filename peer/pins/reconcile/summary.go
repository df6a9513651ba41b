package reconcile

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"math"
	"strconv"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/pinset"
)

// All holders usually lack the same unavailable pins, so a backlog only sums those up. If the
// holders' digests differ, the asking member has the pins of that partition listed. The hashes are
// a protocol between releases.

// minSummarized is the number of unavailable pins from which a backlog sums them up.
const minSummarized = 1024

// Partitions is a set of the 64 partitions into which the CIDs are divided.
type Partitions uint64

// AllPartitions has every partition.
const AllPartitions Partitions = math.MaxUint64

// UnavailablePins sums up a member's unavailable pins of one partition and one group. The pins of a
// group have the same pinset.Group, and either all or none of them have a size.
type UnavailablePins struct {
	Partition Partitions  `json:"partition"`
	Digest    uint64      `json:"digest"`    // of their CIDs and their group
	Example   []byte      `json:"example"`   // one of the binary CIDs
	ByStatus  map[int]int `json:"by_status"` // their numbers, by tracker status
	// OnNoMember counts the pins that Backlog.OnNoMember would list. It is not part of the digest.
	OnNoMember int `json:"on_no_member,omitempty"`
}

func hashOf(text string) uint64 {
	sum := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(sum[:])
}

func groupOf(entry pinset.Entry) uint64 {
	return hashOf(pinset.GroupKey(entry.Pin) + strconv.FormatBool(entry.Bytes > 0))
}

func (a *absence) partition() Partitions { return 1 << (a.hash % 64) }

type summaryKey struct {
	partition Partitions
	group     uint64
}

func (a *absence) key() summaryKey { return summaryKey{a.partition(), a.group} }

// unavailableGroup has the unavailable pins of one summaryKey with their running sums, so that a
// backlog need not read them.
type unavailableGroup struct {
	pins     map[cid.Cid]*absence
	hashes   uint64      // the sum of the pins' hashes
	byStatus map[int]int // by shown status
	revision uint64      // no pin has a later one

	onNoMember int // the pins whose operation has such a block
}

type unavailableGroups map[summaryKey]*unavailableGroup

// cids yields the pins of all groups.
func (all unavailableGroups) cids(yield func(cid.Cid) bool) {
	for _, g := range all {
		for c := range g.pins {
			if !yield(c) {
				return
			}
		}
	}
}

// add adds the pin of an operation that has an absence.
func (all unavailableGroups) add(c cid.Cid, op operation) {
	g := all[op.absence.key()]
	if g == nil {
		g = &unavailableGroup{pins: make(map[cid.Cid]*absence), byStatus: make(map[int]int)}
		all[op.absence.key()] = g
	}
	g.pins[c] = op.absence
	g.hashes += op.absence.hash
	g.byStatus[int(op.shownStatus())]++
	g.onNoMember += op.countOnNoMember()
	g.revision = max(g.revision, op.absence.revision)
}

// remove undoes add.
func (all unavailableGroups) remove(c cid.Cid, op operation) {
	g := all[op.absence.key()]
	delete(g.pins, c)
	g.hashes -= op.absence.hash
	g.byStatus[int(op.shownStatus())]--
	g.onNoMember -= op.countOnNoMember()
	if len(g.pins) == 0 {
		delete(all, op.absence.key())
	}
}

func (o operation) countOnNoMember() int {
	if o.onNoMember.Defined() {
		return 1
	}
	return 0
}

// summarize sums up the pins of a group, except for the listed ones. It returns false if none is
// left.
func (g *unavailableGroup) summarize(key summaryKey,
	listed map[cid.Cid]operation) (_ UnavailablePins, found bool) {
	sum := UnavailablePins{Partition: key.partition, Digest: key.group + g.hashes,
		ByStatus: maps.Clone(g.byStatus), OnNoMember: g.onNoMember}
	for _, op := range listed {
		sum.Digest -= op.absence.hash
		sum.ByStatus[int(op.shownStatus())]--
		sum.OnNoMember -= op.countOnNoMember()
	}
	maps.DeleteFunc(sum.ByStatus, func(_, pins int) bool { return pins == 0 })
	for c := range g.pins {
		if _, isListed := listed[c]; !isListed {
			sum.Example = c.Bytes()
			return sum, true
		}
	}
	return sum, false
}
