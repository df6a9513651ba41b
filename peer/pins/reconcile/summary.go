package reconcile

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"strconv"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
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

type unavailableSummary map[summaryKey]*UnavailablePins

func (s unavailableSummary) add(c cid.Cid, found *absence, status clusterapi.TrackerStatus) {
	key := summaryKey{found.partition(), found.group}
	pins := s[key]
	if pins == nil {
		pins = &UnavailablePins{Partition: key.partition, Digest: key.group, Example: c.Bytes(),
			ByStatus: make(map[int]int)}
		s[key] = pins
	}
	pins.Digest += found.hash
	pins.ByStatus[int(status)]++
}

func (s unavailableSummary) list() (all []UnavailablePins) {
	for _, pins := range s {
		all = append(all, *pins)
	}
	return all
}
