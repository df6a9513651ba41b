package repository

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"time"
)

// PrivatizedBuckets lists the buckets that were on IPFS, and are private now. Its keys are digests
// of their IDs, because the names of private buckets are confidential.
type PrivatizedBuckets map[string]Privatization

// Privatization is one bucket's change from IPFS to private.
type Privatization struct {
	Since time.Time `json:"since"`
	Done  bool      `json:"done,omitempty"` // all its objects are encrypted
}

func hashBucketID(id string) string {
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:8])
}

// Add enters the bucket with an ID.
func (b PrivatizedBuckets) Add(id string, change Privatization) { b[hashBucketID(id)] = change }

// Has reports whether the bucket with an ID is listed.
func (b PrivatizedBuckets) Has(id string) bool {
	_, found := b[hashBucketID(id)]
	return found
}

func (b PrivatizedBuckets) finished() PrivatizedBuckets {
	done := maps.Clone(b)
	maps.DeleteFunc(done, func(_ string, change Privatization) bool { return !change.Done })
	return done
}

// covers reports whether b has all the finished privatizations of a later list.
func (b PrivatizedBuckets) covers(later PrivatizedBuckets) bool {
	for key, change := range later.finished() {
		if !b[key].Done || !b[key].Since.Equal(change.Since) {
			return false
		}
	}
	return true
}

// ExposedBuckets returns those buckets of later lists that were not wholly private yet in a
// snapshot.
func (s Snapshot) ExposedBuckets(later ...PrivatizedBuckets) PrivatizedBuckets {
	exposed := make(PrivatizedBuckets)
	for _, list := range later {
		for key, change := range list {
			own, listed := s.Privatized[key]
			// Release 0.4 kept no list, so only the time tells for its snapshots.
			if listed && !own.Done || !listed && (s.MAC != "" || s.Taken.Before(change.Since)) {
				exposed[key] = change
			}
		}
	}
	return exposed
}
