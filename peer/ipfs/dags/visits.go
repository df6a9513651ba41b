package dags

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ipfs/go-cid"
)

// recentVisits is the number of visits that stay in memory.
const recentVisits = 1 << 16

// Visits is the set of blocks that walks have visited. It is exact, because a walk that forgets
// visits may follow exponentially many paths. Yet it needs only a few megabytes of memory: older
// visits go to temporary files, with 16 bytes for each. If those cannot be written, as on a full
// disk, the visits stay in memory.
//
// The zero value is empty. Any goroutine may use it. Close frees the files.
type Visits struct {
	// Dir is the directory for the files, which have no names; empty: the system's temporary one.
	Dir string
	// AnyVersion makes both versions of a CID the same block.
	AnyVersion bool

	mu     sync.Mutex
	recent map[digest]struct{}
	older  []*sortedRun // the longest first
	limit  int          // of recent; 0: recentVisits
}

// digest has 128 bits of a cryptographic hash, because a collision would hide blocks from a walk.
type digest [16]byte

func (v *Visits) digestOf(c cid.Cid) digest {
	key := make([]byte, 0, 64)
	if v.AnyVersion && c.Version() == 0 {
		key = binary.AppendUvarint(append(key, 1), cid.DagProtobuf)
	}
	sum := sha256.Sum256(append(key, c.KeyString()...))
	return digest(sum[:len(digest{})])
}

// Add adds a block, and reports whether it is new.
func (v *Visits) Add(c cid.Cid) (added bool, err error) {
	d := v.digestOf(c)
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.add(d)
}

// Has reports whether a block was added.
func (v *Visits) Has(c cid.Cid) (bool, error) {
	d := v.digestOf(c)
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.has(d)
}

// AddAll adds the blocks of another set, which nothing else uses meanwhile.
func (v *Visits) AddAll(other *Visits) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return merge(other.sortedRecent(), other.older, func(d digest) error {
		_, err := v.add(d)
		return err
	})
}

// Close empties the set.
func (v *Visits) Close() {
	v.mu.Lock()
	defer v.mu.Unlock()
	closeRuns(v.older)
	v.recent, v.older = nil, nil
}

func (v *Visits) has(d digest) (bool, error) {
	if _, found := v.recent[d]; found {
		return true, nil
	}
	for _, r := range v.older {
		found, err := r.has(d)
		if err != nil {
			return false, fmt.Errorf("look up a visited block: %w", err)
		}
		if found {
			return true, nil
		}
	}
	return false, nil
}

func (v *Visits) add(d digest) (bool, error) {
	if found, err := v.has(d); found || err != nil {
		return false, err
	}
	if v.recent == nil {
		v.recent = make(map[digest]struct{})
	}
	if v.limit == 0 {
		v.limit = recentVisits
	}
	if v.recent[d] = struct{}{}; len(v.recent) >= v.limit && v.flush() != nil {
		v.limit *= 2
	}
	return true, nil
}

// flush writes the recent visits to a new run, together with the runs that are not longer. The
// number of runs thus grows with the logarithm of the visits.
func (v *Visits) flush() error {
	keep := len(v.older)
	for length := len(v.recent); keep > 0 && v.older[keep-1].length <= length; keep-- {
		length += v.older[keep-1].length
	}
	merged, err := writeRun(v.Dir, v.sortedRecent(), v.older[keep:])
	if err != nil {
		return err
	}
	closeRuns(v.older[keep:])
	v.older = append(v.older[:keep], merged)
	clear(v.recent)
	return nil
}

func (v *Visits) sortedRecent() []digest {
	all := slices.AppendSeq(make([]digest, 0, len(v.recent)), maps.Keys(v.recent))
	slices.SortFunc(all, compare)
	return all
}

// Walk visits the blocks at and below root that are not in the set, depth first, and adds them.
// visit returns the links to follow.
func (v *Visits) Walk(ctx context.Context, root cid.Cid,
	visit func(cid.Cid) ([]cid.Cid, error)) error {
	return Walk(ctx, root, func(cid.Cid) bool { return true }, func(c cid.Cid) ([]cid.Cid, error) {
		if added, err := v.Add(c); !added {
			return nil, err
		}
		return visit(c)
	})
}
