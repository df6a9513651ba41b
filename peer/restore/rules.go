package restore

import (
	"context"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
)

// Keeper owns replicated values, and has rules for restoring them. A pins.Resource implements it to
// name its records in the plan, to protect some of them, or to be restored alone. Values without
// rules take their state in the backup.
type Keeper interface {
	// Restoring returns the rules for one restore or dry run, or an error that refuses it. It changes
	// nothing. It acts for the operator, and so do the rules.
	Restoring(ctx context.Context, from Source) (Rules, error)
}

// PartKeeper is a resource whose things can be restored alone.
type PartKeeper interface {
	Keeper
	// Selection describes its field of Request.Only.
	Selection(only wire.RestorePart) Selection
}

// Selection is a request's choice among the things of one PartKeeper.
type Selection struct {
	Parameter string // name of the request parameter, and the part's noun in messages
	// NotFound is nil unless the request selects such a thing. Otherwise it is the error for a backup
	// that lacks the thing.
	NotFound error
}

// Source describes a restore to a Keeper.
type Source struct {
	Only  wire.RestorePart
	Force bool
	Taken time.Time
	// Values calls f with the saved values of the given spaces, ordered by key. Each call reads the
	// file up to the last of these spaces.
	Values func(spaces []string, f func(key string, data []byte) error) error
	Unseal Unseal
	// Report tells the caller of an unreadable record, which must not end the restore.
	Report func(error)
}

// Unseal decrypts a sealed value of the backup.
type Unseal = func(key string, sealed []byte) ([]byte, error)

// Rules are one Keeper's part in a restore. All fields are optional.
type Rules struct {
	// Decide is called for each key of Spaces that the backup or the cluster has, in order, and may
	// change the result. The commit is compare-and-swap, so Decide may be called again for a key. It
	// reads this peer's applied state.
	Spaces []string
	Decide func(context.Context, *Change) error
	// Atomic commits the values of Spaces in one log entry, if they fit. A repeated restore without
	// force does not decide them again, so values deleted in between stay deleted.
	Atomic bool
	// Held lists the owners of claims whose records may stay although the backup lacks them. Their
	// claims stay too, until the records are final.
	Held []string
	// Needs reports whether a claim that is not counted, and that the backup lacks, has a record. It
	// is called when all values are restored.
	Needs func(context.Context, pinset.Claim) bool
	// Part is set by the Keeper that has found Source.Only in the backup.
	Part *Part
	// Finish is called when all values and pins are restored.
	Finish func(context.Context) error
}

// Part is one thing in a backup.
type Part struct {
	What    string // for messages, such as "the album holidays"
	Account string // its owner in the backup; empty: the operator
	Exists  bool   // the cluster has it, so the restore needs force
	// Keys and Prefixes select its values, both in the backup and in the cluster.
	Keys, Prefixes []string
	// Claims is the prefix of the owners of the part's claims.
	Claims string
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
	// Written is the revision of Current if that was written during the restore, and 0 otherwise.
	Written uint64
	// Result is the value to store. It defaults to Saved, or to Current if IsLate is true.
	Result Value
	// Also has operations to commit together with the result. Their keys must sort after Key, and the
	// restore does not change them again.
	Also []pinset.Op

	ruled   bool // a rule has chosen the result
	holds   string
	subject mention
	notes   []mention
}

// Describe names the thing that the value represents. The plan lists it if the result removes or
// changes it. kind is in the plural, such as "keys".
func (c *Change) Describe(kind, name string) { c.subject = mention{kind: kind, name: name} }

// Stay leaves the value as the cluster has it, which may be absent.
func (c *Change) Stay() { c.Result, c.ruled = c.Current, true }

// IsLate reports whether the backup lacks the value, and a client has written it during the
// restore. It stays, unless a rule removes it together with the bucket or other item that it
// belongs to.
func (c *Change) IsLate() bool { return c.Written != 0 && !c.Saved.Exists }

// Remove deletes the value.
func (c *Change) Remove() { c.Result, c.ruled = Value{}, true }

// Hold keeps the counted claims of an owner until the records are final, see Rules.Held.
func (c *Change) Hold(owner string) { c.holds = owner }

// Set makes data the result.
func (c *Change) Set(data []byte) { c.Result, c.ruled = Value{Data: data, Exists: true}, true }

// Kept lists an item in the plan as kept, although the backup lacks it.
func (c *Change) Kept(kind, name string) {
	c.notes = append(c.notes, mention{effect: keeps, kind: kind, name: name})
}

// Reverted lists an item in the plan as reverted. Rules.Finish makes the actual change.
func (c *Change) Reverted(kind, name string) {
	c.notes = append(c.notes, mention{effect: reverts, kind: kind, name: name})
}

// Describing returns rules that only name the values of some spaces. describe returns no kind for a
// value that the plan leaves out.
func Describing(describe func(key string, data []byte) (kind, name string),
	spaces ...string) Rules {
	return Rules{Spaces: spaces, Decide: func(_ context.Context, c *Change) error {
		if c.Current.Exists {
			c.Describe(describe(c.Key, c.Current.Data))
		}
		return nil
	}}
}
