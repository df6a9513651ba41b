package restore

import (
	"context"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
)

// RuleProvider owns replicated values, and has rules for restoring them. A pins.Resource implements
// it to name its records in the plan, to protect some of them, or to restore its parts alone. A
// value without rules is set to its state in the backup.
type RuleProvider interface {
	// RestoreRules returns the rules for one restore or dry run, or an error that refuses the restore.
	// It changes nothing. RestoreRules and the rules run with the operator's rights.
	RestoreRules(ctx context.Context, from Source) (Rules, error)
}

// PartProvider is a RuleProvider whose parts, such as single buckets, can be restored alone.
type PartProvider interface {
	RuleProvider
	// Selection reports whether Request.Only selects one of this provider's parts.
	Selection(only api.RestorePart) Selection
}

// Selection says whether a request selects a part of one PartProvider.
type Selection struct {
	// Parameter names the request parameter that selects a part, such as "bucket". Messages also use
	// it as the word for such a part.
	Parameter string
	// NotFound is nil if the request selects no part of this provider. Otherwise it is the error to
	// return if the backup does not have the selected part.
	NotFound error
}

// Source describes a restore to a RuleProvider.
type Source struct {
	Only  api.RestorePart
	Force bool
	Taken time.Time
	// Trial is set if the cluster is a trial after the restore, see package trial.
	Trial bool
	// Values calls f with the saved values of the given spaces, ordered by key. Each call reads the
	// file up to the last of these spaces.
	Values func(spaces []string, f func(key string, data []byte) error) error
	Unseal Unseal
	// Report adds an unreadable record to the warning in the restore's result. The restore continues.
	Report func(error)
}

// Unseal decrypts a sealed value of the backup.
type Unseal = func(key string, sealed []byte) ([]byte, error)

// Rules tell a restore how to treat one RuleProvider's values. All fields are optional.
type Rules struct {
	// Spaces lists the spaces that these rules cover. Decide is called in key order for each of their
	// keys that the backup or the cluster has, and may change Change.Result. Decide reads this peer's
	// copy of the state. The commit is compare-and-swap, so Decide may be called again for a key.
	Spaces []string
	Decide func(context.Context, *Change) error
	// Atomic commits all values of Spaces in one log entry, if they fit. A repeated restore without
	// force skips the values that the interrupted attempt has committed, so it does not bring back a
	// value that was deleted in between.
	Atomic bool
	// HeldOwners lists claim owners, such as buckets, whose records may survive although the backup
	// does not have them. The restore keeps these owners' claims until all values are restored, and
	// then drops the claims that no record needs.
	HeldOwners []string
	// Needs reports whether one of the provider's records needs a claim missing from the backup. It is
	// called after all values are restored, and not for resources that count the uses of their claims
	// (pins.Kind.Counted), such as buckets.
	Needs func(context.Context, pinset.Claim) bool
	// Part is the part that the request selects (Source.Only). Only the RuleProvider that has found it
	// in the backup sets it.
	Part *Part
	// Finish is called when all values and pins are restored.
	Finish func(context.Context) error
}

// Part is one item in a backup that can be restored alone, such as a bucket.
type Part struct {
	// Label names the part in messages, for example "the album holidays".
	Label string
	// Account owns the part in the backup. It is empty for the operator.
	Account string
	// Exists is set if the cluster already has the part, so that the restore needs Request.Force.
	Exists bool
	// Keys and Prefixes select the part's values, both in the backup and in the cluster.
	Keys, Prefixes []string
	// ClaimPrefix selects the part's claims on pins: the names of their owners begin with this prefix.
	ClaimPrefix string
}

// Value is the state of one key.
type Value struct {
	Data   []byte
	Exists bool
}

// Change is the effect of a restore on one key.
type Change struct {
	Key            string
	Saved, Current Value
	// NewRevision is the revision of the current value if it was written during the restore, and
	// otherwise 0.
	NewRevision uint64
	// Result is the value to store. It defaults to the backup's value, or to the cluster's value if
	// IsConcurrentAdd is true.
	Result Value
	// ExtraOps has operations to commit together with the result. Their keys must sort after Key. The
	// rest of the restore skips those keys.
	ExtraOps []pinset.Op

	// resultChosen is set once KeepCurrent, Set or Remove has chosen the Result.
	resultChosen bool
	heldOwner    string
	subject      planEntry
	notes        []planEntry
}

// Describe names the item that the value represents. The plan lists the item if the restore removes
// or changes the value. The kind is a plural noun, such as "keys".
func (c *Change) Describe(kind, name string) { c.subject = planEntry{kind: kind, name: name} }

// KeepCurrent makes the restore keep the cluster's current value, or keep the key absent if it has
// none.
func (c *Change) KeepCurrent() { c.Result, c.resultChosen = c.Current, true }

// IsConcurrentAdd reports whether a client has written the value during the restore, and the backup
// has none. Such a value is kept, unless a rule removes it, for example together with its bucket.
func (c *Change) IsConcurrentAdd() bool { return c.NewRevision != 0 && !c.Saved.Exists }

// Remove deletes the value.
func (c *Change) Remove() { c.Result, c.resultChosen = Value{}, true }

// HoldClaims keeps an owner's claims until all values are restored. The restore then drops the
// claims that no record needs. HoldClaims is for resources that count the uses of their claims
// (pins.Kind.Counted), such as buckets.
func (c *Change) HoldClaims(owner string) { c.heldOwner = owner }

// Set makes the restore store data as the key's value.
func (c *Change) Set(data []byte) {
	c.Result, c.resultChosen = Value{Data: data, Exists: true}, true
}

// NoteKept lists an item in the plan as kept, although the backup does not have it.
func (c *Change) NoteKept(kind, name string) {
	c.notes = append(c.notes, planEntry{effect: keeps, kind: kind, name: name})
}

// NoteReverted lists an item in the plan as reverted. Rules.Finish makes the actual change.
func (c *Change) NoteReverted(kind, name string) {
	c.notes = append(c.notes, planEntry{effect: reverts, kind: kind, name: name})
}

// DescribeOnly returns rules that name the values of the given spaces in the plan, and do not
// affect the restore. To leave a value out of the plan, the callback returns an empty kind.
func DescribeOnly(describe func(key string, data []byte) (kind, name string),
	spaces ...string) Rules {
	return Rules{Spaces: spaces, Decide: func(_ context.Context, c *Change) error {
		if c.Current.Exists {
			c.Describe(describe(c.Key, c.Current.Data))
		}
		return nil
	}}
}
