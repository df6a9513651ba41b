package accounts

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/proxy/access"
)

// Keys of the replicated values.
const (
	prefix    = space.Access + "/"
	tokenKeys = prefix + "token/" // followed by the ID of a token
	userKeys  = prefix + "user/"  // followed by the name of a user
	// personKeys is followed by the ID of a person who signs in with OpenID Connect; see personID.
	personKeys = prefix + "oidc/"
)

// version is the format of the records.
const version = 1

// credential is a token, a user, a person or an S3 key. Its exported fields are stored.
type credential struct {
	key      string // the record's key: prefix + KIND + "/" + ID
	revision uint64
	// issuer is the OpenID Connect provider of a person. It is set only during a sign-in, and is
	// stored in the account's record.
	issuer string

	Name      string        `json:"name"`
	Scopes    access.Scopes `json:"scopes"`
	Hash      []byte        `json:"hash"` // SHA-256 of a token, bcrypt of a password, or random
	Created   time.Time     `json:"created"`
	CreatedBy string        `json:"created_by"`
	Expires   time.Time     `json:"expires,omitzero"`
	// Parent is set in an issued token, and is the key of the credential that requested the token.
	// Revoking the parent also revokes the token.
	Parent string `json:"parent,omitempty"`
	// Account is the ID of the account that the credential acts for. Records of releases before 0.3
	// have none; the credential's own ID is then used.
	Account string `json:"account,omitempty"`
	// Publishes is the NAME in the scope publish:NAME: the only name that the credential may publish.
	Publishes string `json:"publishes,omitempty"`
	// NoFiles is set in a token that was created without the option files, see lacksFiles. It is no
	// scope, because a member of the previous release rejects a credential with an unknown scope.
	NoFiles bool `json:"no_files,omitempty"`
	// ParentHash is the parent's hash at issue time, so a new password invalidates the token.
	ParentHash []byte `json:"parent_hash,omitempty"`
	// Sealed is the secret of an S3 key. Bucket, if set, is the only bucket the key may use.
	Sealed []byte `json:"sealed,omitempty"`
	Bucket string `json:"bucket,omitempty"`
	s3Options
	limits
}

// kindAndID returns one of the Kind constants, and the ID of a token or the name of a user.
func (c *credential) kindAndID() (kind, id string) {
	kind, id, _ = strings.Cut(strings.TrimPrefix(c.key, prefix), "/")
	return kind, id
}

func (c *credential) isToken() bool { return strings.HasPrefix(c.key, tokenKeys) }
func (c *credential) isUser() bool  { return strings.HasPrefix(c.key, userKeys) }
func (c *credential) isS3() bool    { return strings.HasPrefix(c.key, s3Keys) }

func (c *credential) String() string {
	kind, id := c.kindAndID()
	return kind + " " + id
}

func (c *credential) expired(now time.Time) bool {
	return !c.Expires.IsZero() && !now.Before(c.Expires)
}

// snapshot is an immutable copy of all credentials and accounts of the cluster.
type snapshot struct {
	byKey    map[string]*credential
	accounts map[string]*account // keyed by account ID

	gatewayKeys  map[string]gatewayKey        // keyed by name; includes the revoked ones
	gatewayNames map[[sha256.Size]byte]string // the names of the valid gateway keys, by hash

	// exists is true if the cluster has a credential other than S3 keys and gateway keys, even an
	// unreadable one.
	exists     bool
	tenancy    tenancy
	unreadable map[string]bool // the keys of the records that this build cannot read

	unchanged pinset.Op // fails a commit if any record has changed since this snapshot
}

// newSnapshot decodes credentials and accounts. It returns an error for each one that this build
// cannot read. Such a credential is never valid, but it still counts as existing.
func newSnapshot(values []pinset.Value) (*snapshot, []error) {
	s := &snapshot{byKey: make(map[string]*credential), accounts: map[string]*account{
		authz.ByCluster: {Name: authz.ByCluster, id: authz.ByCluster, stored: true},
	}}
	s.unreadable = make(map[string]bool)
	s.gatewayKeys, s.gatewayNames = make(map[string]gatewayKey), make(map[[sha256.Size]byte]string)
	s.unchanged = pinset.RequirePrefixOp(space.Access, values)
	var faults []error
	for _, v := range values {
		if err := s.add(v); err != nil {
			s.unreadable[v.Key] = true
			faults = append(faults, fmt.Errorf("%s cannot be read: %w", v.Key, err))
		}
	}
	s.resolve()
	return s, faults
}

// add decodes one value into the snapshot.
func (s *snapshot) add(v pinset.Value) error {
	switch id, isAccount := strings.CutPrefix(v.Key, accountKeys); {
	case v.Key == changeKey: // has no content
	case v.Key == tenancyKey:
		if err := json.Unmarshal(v.Data, &s.tenancy); err != nil {
			// If the tenancy record is unreadable, the safe choice is to keep accounts isolated.
			s.tenancy.ByAdmin = true
			return err
		}
	case strings.HasPrefix(v.Key, gatewayKeys):
		return s.addGatewayKey(v)
	case isAccount:
		a, err := records.JSON[account](version).Decode(v.Data)
		if err != nil {
			return err
		}
		a.id, a.revision, a.stored = id, v.Revision, true
		s.accounts[id] = &a
	default:
		s.exists = s.exists || !strings.HasPrefix(v.Key, s3Keys)
		c, err := decodeCredential(v.Key, v.Data)
		if err != nil {
			return err
		}
		c.key, c.revision = v.Key, v.Revision
		s.byKey[v.Key] = &c
	}
	return nil
}

// find returns the credential with a key, or nil. An issued token is returned with its parent's
// account, quota and NoFiles, and with at most its parent's scopes and lifetime.
func (s *snapshot) find(key string) *credential {
	c := s.byKey[key]
	if c == nil || c.Parent == "" {
		return c
	}
	parent := s.byKey[c.Parent]
	if parent == nil || string(parent.Hash) != string(c.ParentHash) {
		return nil
	}
	child := *c
	child.Scopes = child.Scopes.Full() & parent.Scopes.Full()
	child.Account, child.limits, child.NoFiles = parent.Account, parent.limits, parent.NoFiles
	if !parent.Expires.IsZero() && (child.Expires.IsZero() || parent.Expires.Before(child.Expires)) {
		child.Expires = parent.Expires
	}
	return &child
}

// token returns the token with a secret, or nil.
func (s *snapshot) token(secret string) *credential {
	hash := hashSecret(secret)
	if c := s.find(tokenKeys + idOf(hash)); c != nil && subtle.ConstantTimeCompare(c.Hash, hash) == 1 {
		return c
	}
	return nil
}

// isAdmin reports whether a credential is a valid one with the scope admin. Issued tokens do
// not count, because they end with their parent.
func (c *credential) isAdmin(now time.Time) bool {
	return c.Parent == "" && !c.isS3() && c.Scopes.Allows(access.Admin) && !c.expired(now)
}

// canReplaceAdmin reports whether c is a valid admin credential that lasts at least as long as the
// other credential.
func (c *credential) canReplaceAdmin(other *credential, now time.Time) bool {
	return c.isAdmin(now) &&
		(c.Expires.IsZero() || !other.Expires.IsZero() && !c.Expires.Before(other.Expires))
}

const (
	// tokenPrefix makes tokens recognisable to people and secret scanners.
	tokenPrefix = "ul_"
	// tokenBytes is the length of the random part of a token.
	tokenBytes = 32
	// idBytes is how many bytes of a token's hash form its ID.
	idBytes = 8
)

func newToken() string { return tokenPrefix + randomHex(tokenBytes) }

// randomHex returns n random bytes in hexadecimal.
func randomHex(n int) string {
	random := make([]byte, n)
	_, _ = rand.Read(random) // never returns an error
	return hex.EncodeToString(random)
}

// looksLikeToken reports whether a secret has the form of a token.
func looksLikeToken(secret string) bool {
	return len(secret) == len(tokenPrefix)+2*tokenBytes && strings.HasPrefix(secret, tokenPrefix)
}

// hashSecret returns the hash of a token. Random secrets need no slow hash.
func hashSecret(secret string) []byte {
	hash := sha256.Sum256([]byte(secret))
	return hash[:]
}

// idOf returns the ID of the token with this hash.
func idOf(hash []byte) string { return hex.EncodeToString(hash[:idBytes]) }
