package api

import (
	"slices"
	"time"
)

// The kinds of buckets.
const (
	Private = "private" // objects are encrypted, and only the S3 API and share links serve them
	OnIPFS  = "on-ipfs" // objects have CIDs, by which everybody can read them
)

// Bucket is a bucket of the S3 API.
type Bucket struct {
	Name       string    `json:"name"`
	Account    string    `json:"account"` // the ID of its owner
	Created    time.Time `json:"created"`
	Versioning string    `json:"versioning,omitempty"` // Enabled or Suspended
	// Kind is Private or OnIPFS.
	Kind string `json:"kind,omitempty"`
	// Unchosen marks a bucket that is on IPFS because nobody has chosen its kind.
	Unchosen bool `json:"unchosen,omitempty"`
	// Changing is set while some objects are not of the bucket's kind yet.
	Changing *KindChange `json:"changing,omitempty"`
	// Uncollected marks a private bucket whose old blocks the gateway serves until all members have
	// collected garbage.
	Uncollected bool `json:"uncollected,omitempty"`
	// Readers lists who can read the objects, and always includes the owner.
	Readers []Readers `json:"readers,omitempty"`
	// Copies is the bucket's own number of copies; nil: the cluster's default.
	Copies *CopyRange `json:"copies,omitempty"`
	// Website is the IPNS name of the published name that follows the bucket.
	Website string `json:"website,omitempty"`
	// Problem says why the last change was not published.
	Problem string `json:"problem,omitempty"`
	// Omitted is the key of one of the hidden objects that the website leaves out, such as .env.
	Omitted string `json:"omitted,omitempty"`
	// Faults describes stored settings that cannot be applied, such as a policy with NotPrincipal.
	Faults []string `json:"faults,omitempty"`
	// Objects and Bytes count the latest versions. Bucket lists omit them.
	Objects *uint64 `json:"objects,omitempty"`
	Bytes   *uint64 `json:"bytes,omitempty"`
	// Cid is a folder of the bucket's objects, in the response to POST /buckets/NAME/snapshot.
	Cid string `json:"cid,omitempty"`
}

// The values of Readers.Who.
const (
	ReadersEverybody = "everybody" // without a key
	ReadersAccounts  = "accounts"  // some or all other accounts, with their keys
	ReadersOwner     = "owner"     // also administrators, and the holders of share links
)

// The values of Readers.Through.
const (
	ThroughWebsite = "website"
	ThroughIPFS    = "ipfs" // needs the CID of an object
	ThroughACL     = "acl"
	ThroughPolicy  = "policy"
)

// Readers is one group that can read the objects of a bucket.
type Readers struct {
	Who     string `json:"who"`
	Through string `json:"through,omitempty"` // empty for the owner
	// Keys are the patterns of a policy, such as "public/*"; none: all objects.
	Keys []string `json:"keys,omitempty"`
	// Limited is set if conditions or denials in the policy may refuse some of these reads.
	Limited bool `json:"limited,omitempty"`
}

// OpenToEverybody reports whether the policy or the ACL lets everybody read some objects, whatever
// the bucket's kind.
func (b Bucket) OpenToEverybody() bool {
	return slices.ContainsFunc(b.Readers, func(r Readers) bool {
		return r.Who == ReadersEverybody && (r.Through == ThroughACL || r.Through == ThroughPolicy)
	})
}

// KindChange is the progress of rewriting the objects of a bucket, with their earlier versions.
type KindChange struct {
	Versions     uint64 `json:"versions"`
	Bytes        uint64 `json:"bytes"`
	DoneVersions uint64 `json:"done_versions"`
	DoneBytes    uint64 `json:"done_bytes"`
	// Problem says why a version could not be rewritten. The cluster keeps trying.
	Problem string `json:"problem,omitempty"`
}

// KindRequest is the body of POST /buckets/NAME/kind.
type KindRequest struct {
	Kind string `json:"kind"` // Private or OnIPFS
}

// BucketRequest is the body of POST /buckets/NAME/give.
type BucketRequest struct {
	Account string `json:"account"` // name or ID
}

// S3KeyRequest creates a key of the S3 API. Without For it acts for the account of the caller.
type S3KeyRequest struct {
	GrantRequest
	Bucket string `json:"bucket,omitempty"` // the only bucket that the key may use
	// ID and Secret import a key that clients already have. Without For it gets its own account.
	ID     string `json:"id,omitempty"`
	Secret string `json:"secret,omitempty"`
}

// S3Key is a new key with everything a client needs. Its ID is the access key.
type S3Key struct {
	Grant
	Secret   string `json:"secret"`
	Endpoint string `json:"endpoint"` // empty: the responding peer does not serve S3
	Region   string `json:"region"`
	// DefaultKind is the kind of new buckets if the key has none.
	DefaultKind string `json:"default_kind,omitempty"`
}
