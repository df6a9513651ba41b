package buckets

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// The names of the documents that this package depends on.
const (
	Lifecycle   = "lifecycle"    // lifecycle rules; parsed into Settings.Rules
	AccessBlock = "access-block" // public access block; sets Settings.Restricted
	ObjectLock  = "lock"         // object lock; parsed into Settings.Retain
	SiteConfig  = "website"      // website configuration, with the error document
)

// Documents interprets the documents of buckets, see s3.Documents.
type Documents interface {
	// Check returns an error if a document cannot be applied as written.
	Check(kind, document string) error
	// Permission implements [Bucket.Permission].
	Permission(r *http.Request, b *Bucket) (Permission, error)
	// Readers returns who besides the owner may read objects under the policy and the ACL.
	Readers(b *Bucket) ([]api.Readers, error)
	// KeepAccessBlock applies the bucket's current public access block to the settings from a backup.
	KeepAccessBlock(saved *Settings, now Settings)
}

// Action is the name of an operation in policies.
type Action string

// The actions that are also available through APIs other than S3.
const (
	ListBucket          Action = "s3:ListBucket"
	DeleteBucket        Action = "s3:DeleteBucket"
	GetObject           Action = "s3:GetObject" // also allows learning an object's CID
	PutObject           Action = "s3:PutObject"
	DeleteObject        Action = "s3:DeleteObject"
	PutBucketWebsite    Action = "s3:PutBucketWebsite"
	DeleteBucketWebsite Action = "s3:DeleteBucketWebsite"
	SetKind             Action = "s3:PutEncryptionConfiguration"
	SetCopies           Action = "s3:PutReplicationConfiguration"
)

// AccessRequest is a policy Action with the object or the listing that it applies to.
type AccessRequest struct {
	Action Action
	Key    string // the object's key; empty for an action on the bucket
	List   Query  // the query of a ListBucket action
}

// Permission returns an error with status 403 if the bucket's policy denies a request.
type Permission func(AccessRequest) error

// Permission returns a function that checks actions against the bucket's policy, for a request to
// an API other than S3. Callers get the bucket from [Store.OwnBucket], and call the function before
// each action.
func (b *Bucket) Permission(r *http.Request) (Permission, error) {
	return b.s.o.Documents.Permission(r, b)
}

// maxCachedFaults bounds the number of buckets whose document errors (see Bucket.Fault) are cached.
const maxCachedFaults = 10_000

// checkedDocuments caches the errors in the documents of one revision of a bucket.
type checkedDocuments struct {
	revision uint64
	faults   map[string]error // the error of each invalid document, by its name; read-only
}

func (s *Store) cachedFaults(name string, revision uint64) (faults map[string]error, ok bool) {
	known, ok := s.faultCache.Get(name)
	if !ok || known.revision != revision {
		return nil, false
	}
	return known.faults, true
}

func (b *Bucket) faults() map[string]error {
	if faults, ok := b.s.cachedFaults(b.Name, b.revision); ok {
		return faults
	}
	faults := make(map[string]error)
	for kind, document := range b.Documents {
		if document == "" {
			continue
		}
		if err := b.s.o.Documents.Check(kind, document); err != nil {
			faults[kind] = err
		}
	}
	b.s.faultCache.Add(b.Name, checkedDocuments{b.revision, faults})
	return faults
}

// Fault returns why a stored document cannot be applied as written, or nil. Release 0.3
// accepted such documents. They must not allow or delete anything.
func (b *Bucket) Fault(kind string) error { return b.faults()[kind] }

// Faults returns a message for each document that cannot be applied as written.
func (b *Bucket) Faults() (all []string) {
	faults := b.faults()
	for _, kind := range slices.Sorted(maps.Keys(faults)) {
		all = append(all, faults[kind].Error())
	}
	return all
}

// Faulty returns the names of the buckets with a faulty document or an unreadable record, as this
// peer knows them. It needs no leader.
func (s *Store) Faulty(ctx context.Context) (names []string, err error) {
	all, err := s.o.State.Values(consensus.WithStale(ctx), s.buckets.Prefix)
	if err != nil {
		return nil, err
	}
	for _, stored := range all {
		name := strings.TrimPrefix(stored.Key, s.buckets.Prefix)
		if s.isFaulty(name, stored) {
			names = append(names, name)
		}
	}
	return names, nil
}

// isFaulty reports whether a bucket has an invalid document or an unreadable record. It decodes the
// record only on a cache miss.
func (s *Store) isFaulty(name string, stored pinset.Value) bool {
	if faults, ok := s.cachedFaults(name, stored.Revision); ok {
		return len(faults) > 0
	}
	decoded, err := s.buckets.Read([]pinset.Value{stored})
	return err != nil || len(s.bucketOf(decoded[0]).faults()) > 0
}

// readers returns who can read the objects, the widest audience first. Everybody can still read a
// private bucket through IPFS while the argument shown reports a running change of kind, or old
// unencrypted blocks.
func (b *Bucket) readers(shown api.Bucket) (all []api.Readers, err error) {
	if b.Site.On {
		all = append(all, api.Readers{Who: api.ReadersEverybody, Through: api.ThroughWebsite})
	}
	if !b.IsPrivate() || shown.Changing != nil || shown.Uncollected {
		all = append(all, api.Readers{Who: api.ReadersEverybody, Through: api.ThroughIPFS})
	}
	allowed, err := b.s.o.Documents.Readers(b)
	if err != nil {
		return nil, fmt.Errorf("read the policy and the ACL of bucket %s: %w", b.Name, err)
	}
	return append(append(all, allowed...), api.Readers{Who: api.ReadersOwner}), nil
}
