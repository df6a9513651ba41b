package access

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/space"
)

// Keys of the replicated values.
const (
	prefix    = space.Access + "/"
	tokenKeys = prefix + "token/" // followed by the ID of a token
	userKeys  = prefix + "user/"  // followed by the name of a user
	// personKeys is followed by the subject of a person who signs in with OpenID Connect.
	personKeys = prefix + "oidc/"
	// changeKey is set with every change. Its revision detects concurrent ones.
	changeKey = prefix + "change"
)

// version is the format of the records.
const version = 1

// record is the stored form of a token or user.
type record struct {
	Version   int       `json:"version"`
	Name      string    `json:"name"`
	Scopes    Scopes    `json:"scopes"`
	Hash      []byte    `json:"hash"` // SHA-256 of a token, bcrypt of a password
	Created   time.Time `json:"created"`
	CreatedBy string    `json:"created_by"`
	Expires   time.Time `json:"expires,omitzero"`
	// Parent is the key of the credential that issued a token of POST /token. The token is revoked
	// with it.
	Parent string `json:"parent,omitempty"`
	// Account is the ID of the account that the credential acts for. Records of earlier releases have
	// none; the credential's own ID is then used.
	Account string `json:"account,omitempty"`
	// Publishes is the label of the scope publish:NAME.
	Publishes string `json:"publishes,omitempty"`
	// ParentHash is the parent's hash at that time. A new password makes the token invalid.
	ParentHash []byte `json:"parent_hash,omitempty"`
	// Sealed is the secret of an S3 key, and Bucket the only one that it may use.
	Sealed []byte `json:"sealed,omitempty"`
	Bucket string `json:"bucket,omitempty"`
	limits
}

// credential is a record with its key.
type credential struct {
	record
	key      string
	revision uint64
}

func (c *credential) isToken() bool { return strings.HasPrefix(c.key, tokenKeys) }

// id returns the ID of a token or the name of a user.
func (c *credential) id() string {
	_, id, _ := strings.Cut(strings.TrimPrefix(c.key, prefix), "/")
	return id
}

func (c *credential) String() string {
	switch {
	case c.isToken():
		return KindToken + " " + c.id()
	case c.isS3():
		return KindS3 + " " + c.id()
	case strings.HasPrefix(c.key, personKeys):
		return KindOIDC + " " + c.id()
	}
	return KindUser + " " + c.id()
}

func (r *record) expired(now time.Time) bool {
	return !r.Expires.IsZero() && !now.Before(r.Expires)
}

// value returns the operation that stores the credential.
func (c *credential) value() (consensus.Op, error) {
	c.Version = version
	data, err := json.Marshal(c.record)
	if err != nil {
		return consensus.Op{}, fmt.Errorf("encode %s: %w", c, err)
	}
	return consensus.SetValueOp(c.key, data), nil
}

// snapshot has all credentials of the cluster at one moment. It is immutable.
type snapshot struct {
	byKey    map[string]*credential
	accounts map[string]*account // by ID
	exists   bool                // there is a credential, readable or not
	revision uint64              // of changeKey
	tenancy  tenancy
}

// newSnapshot decodes credentials and accounts. It returns an error for each one that this build
// cannot read. Such a credential admits nobody, but it still counts as existing.
func newSnapshot(values []consensus.Value) (*snapshot, []error) {
	b := &snapshot{byKey: make(map[string]*credential), accounts: map[string]*account{
		consensus.ByCluster: {accountRecord: accountRecord{Name: consensus.ByCluster},
			id: consensus.ByCluster, stored: true},
	}}
	var faults []error
	for _, v := range values {
		id, isAccount := strings.CutPrefix(v.Key, accountKeys)
		var err error
		switch {
		case v.Key == changeKey:
			b.revision = v.Revision
		case v.Key == tenancyKey:
			if err = json.Unmarshal(v.Data, &b.tenancy); err != nil {
				b.tenancy.Chosen = true // the safe side
			}
		case isAccount:
			a := &account{id: id, revision: v.Revision, stored: true}
			if err = decodeRecord(v, &a.accountRecord, &a.Version); err == nil {
				b.accounts[id] = a
			}
		default:
			b.exists = b.exists || !strings.HasPrefix(v.Key, s3Keys)
			c := &credential{key: v.Key, revision: v.Revision}
			if err = decodeRecord(v, &c.record, &c.Version); err == nil {
				b.byKey[v.Key] = c
			}
		}
		if err != nil {
			faults = append(faults, err)
		}
	}
	b.resolve()
	return b, faults
}

// decodeRecord decodes a value into a record, which has the field found for its version.
func decodeRecord(v consensus.Value, into any, found *int) error {
	if err := json.Unmarshal(v.Data, into); err != nil {
		return fmt.Errorf("%s cannot be read: %w", v.Key, err)
	}
	if *found != version {
		return fmt.Errorf("%s has the unknown version %d", v.Key, *found)
	}
	return nil
}

// find returns a credential, or nil. A token of POST /token acts for the account of its parent. The
// parent's scopes, quota and expiry limit its own.
func (b *snapshot) find(key string) *credential {
	c := b.byKey[key]
	if c == nil || c.Parent == "" {
		return c
	}
	parent := b.byKey[c.Parent]
	if parent == nil || string(parent.Hash) != string(c.ParentHash) {
		return nil
	}
	child := *c
	child.Scopes = child.Scopes.full() & parent.Scopes.full()
	child.Account, child.limits = parent.Account, parent.limits
	if !parent.Expires.IsZero() && (child.Expires.IsZero() || parent.Expires.Before(child.Expires)) {
		child.Expires = parent.Expires
	}
	return &child
}

// admins reports whether a credential with the scope admin is left, without a given one.
func (b *snapshot) admins(now time.Time, without string) bool {
	for key, c := range b.byKey {
		if key != without && c.Parent == "" && !c.isS3() && c.Scopes.allows(Admin) && !c.expired(now) {
			return true
		}
	}
	return false
}
