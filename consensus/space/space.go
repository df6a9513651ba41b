// Package space lists all kinds of replicated values. The part of a key before its first slash is
// the space of the value.
//
// A new kind of value is a new line in the list of [All]. Backups, restores, crashes and empty
// clusters handle it according to that line.
package space

import (
	"slices"
	"strings"
)

// Space is one kind of replicated value.
type Space struct {
	Name string
	// Replayed values restrict access or keep websites up, so a peer needs them before it has a
	// leader. After a crash it replays its own log up to their last change. Each change costs a sync.
	Replayed bool
	// Leased values are read without a call to the leader, so their changes wait; see package lease.
	// [IsLeased] also covers leased values in other spaces.
	Leased bool
	// Overwritten values are replaced by a restore even without force, because every cluster in use
	// has some.
	Overwritten bool
	// Initial values appear without a client's change, so their cluster still counts as empty. They
	// must be Overwritten too.
	Initial bool
	// NoBackup values are not in backups.
	NoBackup bool
	// Sealed values are encrypted again when the data key changes. Their table needs a Sealer.
	Sealed bool
	// Urgent values take content down, or free space. They can be changed on a full disk.
	Urgent bool
	// Summed values have running sums on each peer, see [Sum].
	Summed bool
}

// The spaces.
const (
	Access    = "access"     // credentials
	Address   = "address"    // labels and host names that lead to a published name
	Audit     = "audit"      // the audit log
	Backup    = "backup"     // the progress and the results of backups
	Bucket    = "bucket"     // buckets of the S3 API
	By        = "by"         // the account behind a call; only in log entries
	Cert      = "cert"       // certificates of the gateway, and its ACME account
	Deny      = "deny"       // denied content
	Files     = "files"      // the roots of `ipfs files`
	IPNS      = "ipns"       // IPNS records that the cluster has published
	Key       = "key"        // private keys, by name
	List      = "list"       // selections of pins that are published as lists
	Member    = "member"     // drains, heirs, the upgrade, and other state of the members
	Mirror    = "mirror"     // mirrors, with their progress
	Move      = "move"       // adoptions and exports
	Name      = "name"       // published names with their versions
	NameLog   = "name-log"   // the history of published names
	NameOwner = "name-owner" // the owners of IPNS names
	Node      = "node"       // IDs of nodes, which are aliases of the key called self
	Object    = "object"     // objects and uploads in buckets
	Policy    = "policy"     // default numbers of copies, and balancing
	PSA       = "psa"        // requests of the pinning service
	Public    = "public"     // public network nodes that members have seen
	Purge     = "purge"      // changed names that the CDN may still have cached
	Quota     = "quota"      // charges without a size, refused requests, guards of interim pins
	Record    = "record"     // IPNS records that clients have stored
	Removed   = "removed"    // pins whose removal can be undone
	Restore   = "restore"    // restores that have not ended
	Secret    = "secret"     // the data keys, sealed with the secret
	Self      = "self"       // the key called self
	Setting   = "setting"    // settings of the IPFS node
	Share     = "share"      // links to private objects
	Upload    = "upload"     // the marks of spent upload links, and the ID that links name
)

// BucketSettings is the key prefix of the records with the buckets' settings. They are leased,
// although the rest of their space is not.
const BucketSettings = Bucket + "/named/"

// S3Keys is the key prefix of the records of S3 keys. Their JSON field "sealed" is encrypted again
// like a Sealed value.
const S3Keys = Access + "/s3/"

// all lists the spaces. It is never modified.
var all = [...]Space{
	{Name: Access, Replayed: true, Leased: true, Overwritten: true},
	{Name: Address, Replayed: true, Leased: true},
	{Name: Audit, Overwritten: true, Initial: true},
	{Name: Backup, Overwritten: true, Initial: true, NoBackup: true, Sealed: true, Urgent: true},
	{Name: Bucket},
	{Name: By, Overwritten: true, Initial: true, NoBackup: true},
	{Name: Cert, Replayed: true, Overwritten: true, Initial: true, Sealed: true},
	{Name: Deny, Replayed: true, Leased: true, Urgent: true},
	{Name: Files},
	{Name: IPNS, Leased: true},
	{Name: Key, Sealed: true},
	{Name: List, Urgent: true},
	{Name: Member, Overwritten: true, Initial: true, NoBackup: true, Urgent: true},
	{Name: Mirror, Urgent: true},
	{Name: Move, Overwritten: true, NoBackup: true, Sealed: true},
	{Name: Name, Replayed: true, Leased: true, Urgent: true},
	{Name: NameLog, Overwritten: true},
	{Name: NameOwner},
	{Name: Node, Overwritten: true},
	{Name: Object, Summed: true},
	{Name: Policy, Overwritten: true, Initial: true, Urgent: true},
	{Name: PSA},
	{Name: Public, Overwritten: true, Initial: true},
	{Name: Purge, Overwritten: true, NoBackup: true},
	{Name: Quota, Overwritten: true},
	{Name: Record, Leased: true},
	{Name: Removed, Overwritten: true},
	{Name: Restore, Overwritten: true, Initial: true, NoBackup: true},
	{Name: Secret, Overwritten: true, Initial: true, NoBackup: true},
	{Name: Self, Overwritten: true, Initial: true, Sealed: true}, // even a listing creates it
	{Name: Setting, Sealed: true},
	{Name: Share, Overwritten: true, NoBackup: true, Urgent: true}, // no restore undoes a revocation
	// No restore revives a link, and a link alone is no content.
	{Name: Upload, Overwritten: true, Initial: true, NoBackup: true},
}

// All returns all spaces.
func All() []Space { return slices.Clone(all[:]) }

// Of returns the space of a key. A later release may have added it; then only its name is known.
func Of(key string) Space {
	name, _, _ := strings.Cut(key, "/")
	for _, s := range &all {
		if s.Name == name {
			return s
		}
	}
	return Space{Name: name}
}

// IsLeased reports whether peers read the value of a key under their lease.
func IsLeased(key string) bool { return strings.HasPrefix(key, BucketSettings) || Of(key).Leased }
