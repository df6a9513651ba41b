package accounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/proxy/access"
)

// KindS3 is the kind of an S3 key. No other API accepts such a key, so creating one does not make
// the other APIs require credentials.
const KindS3 = "s3"

// s3Keys is the key prefix of the records of S3 keys. The access key ID follows it.
const s3Keys = space.S3Keys

// S3 configures the keys of the S3 API.
type S3 struct {
	// Sealer encrypts the secrets of S3 keys. Verifying a signature needs the secret, not its hash.
	Sealer records.Sealer
	// Endpoint and Region are returned with a new key, so that its user can configure a client.
	Endpoint, Region string
	// DefaultKind is the default kind of new buckets. Empty means private.
	DefaultKind string
}

// S3Key is a valid key of the S3 API.
type S3Key struct {
	ID, Secret      string
	Owner           authz.Owner
	Bucket          string // the only bucket that the key may use; empty: any
	Writes, Creates bool   // whether the key may write objects, and create buckets
	// Kind is the kind of the buckets that the key creates. Empty means the cluster's default.
	Kind string
	// ObjectsOnly forbids creating or changing buckets, and lifting object locks. NoDelete forbids
	// deletions and overwrites, and requires ObjectsOnly.
	ObjectsOnly, NoDelete bool
}

// S3Key returns the key with an ID. If there is no valid one, the error has status 403.
func (g *Guard) S3Key(ctx context.Context, id string) (S3Key, error) {
	b, err := g.registry.current(ctx)
	if err != nil {
		return S3Key{}, unavailable(err)
	}
	c := b.find(s3Keys + id)
	// The cluster's time is computed from all members' clocks, so ask for it only if it matters.
	if c == nil || !c.Expires.IsZero() && c.expired(g.now()) || !c.Scopes.Allows(access.Read) {
		return S3Key{}, refuse(http.StatusForbidden, "the key is unknown, expired or revoked")
	}
	secret, err := g.s3.Sealer.Open(c.key, c.Sealed)
	return S3Key{ID: id, Secret: string(secret), Owner: c.owner(), Bucket: c.Bucket,
		Writes: c.Scopes.Allows(access.Pin), Creates: c.Scopes.Allows(access.Add | access.Pin),
		Kind: c.Kind, ObjectsOnly: c.ObjectsOnly, NoDelete: c.NoDelete}, err
}

// NewS3KeyPair returns a random access key and its secret. A request that brings its pair and names
// no account gets a new account for the key.
func NewS3KeyPair() (id, secret string) {
	return "UL" + rand.Text()[:18], (rand.Text() + rand.Text())[:40]
}

func (g *Guard) makeS3Key(r *http.Request, w api.S3KeyRequest) (any, error) {
	if w.ID == "" && w.Secret == "" {
		w.ID, w.Secret = NewS3KeyPair()
		w.For = cmp.Or(w.For, IdentityOf(r.Context()).Owner().Name, authz.ByCluster)
	}
	c, s3 := g.newCredential(r, s3Keys+w.ID, cmp.Or(w.Name, w.ID)), g.s3
	if err := cmp.Or(checkS3Key(w), checkName(c.Name, tokenNameChars)); err != nil {
		return nil, err
	}
	c.Scopes, c.Bucket = access.Add|access.Pin, w.Bucket
	c.Sealed = s3.Sealer.Seal(c.key, []byte(w.Secret))
	shown, err := g.add(r.Context(), c, w.GrantRequest)
	return api.S3Key{Grant: shown, Secret: w.Secret, Endpoint: s3.Endpoint, Region: s3.Region,
		DefaultKind: cmp.Or(s3.DefaultKind, api.Private)}, err
}

func checkS3Key(w api.S3KeyRequest) error {
	switch {
	case !isName(w.ID, "._-") || w.ID == authz.ByCluster ||
		strings.HasPrefix(w.ID, "ASIA"):
		return invalid("id: must be 1 to 64 letters, digits and . _ -, and neither be cluster nor " +
			"begin with ASIA, as temporary keys do")
	case len(w.Secret) < 8 || len(w.Secret) > 128:
		return invalid("secret: must have 8 to 128 bytes")
	case w.Password != "":
		return invalid("password: an S3 key has none")
	case w.Bucket != "" && !isName(w.Bucket, ".-"):
		return invalid("bucket: must be the name of a bucket, without s3://")
	}
	return nil
}

// strictVersion is the record version of an S3 key that creates private buckets or has ObjectsOnly.
// A member of a release before 0.4 would ignore these options. It cannot read this version, and so
// refuses the key.
const strictVersion = 2

// s3Options are the stored options of an S3 key, besides its scopes and its bucket.
type s3Options struct {
	Kind        string `json:"kind,omitempty"` // the kind of new buckets; empty: the default
	ObjectsOnly bool   `json:"objects_only,omitempty"`
	NoDelete    bool   `json:"no_delete,omitempty"`
}

// version returns the record version in which an S3 key with these options is stored.
func (o s3Options) version() int {
	if o.Kind == api.Private || o.ObjectsOnly {
		return strictVersion
	}
	return version
}

// String describes the S3 options for the audit log. It is empty or begins with a comma.
func (o s3Options) String() (text string) {
	if o.Kind != "" {
		text += ", new buckets " + o.Kind
	}
	if o.ObjectsOnly {
		text += ", objects only"
	}
	if o.NoDelete {
		text += ", no deletion"
	}
	return text
}

func decodeCredential(key string, data []byte) (credential, error) {
	c, err := records.JSON[credential](version).Decode(data)
	if err == nil || !strings.HasPrefix(key, s3Keys) {
		return c, err
	}
	if strict, err := records.JSON[credential](strictVersion).Decode(data); err == nil {
		return strict, nil
	}
	return credential{}, err
}

// createsBuckets reports whether an S3 key may create buckets.
func (c *credential) createsBuckets() bool {
	return c.Scopes.Allows(access.Add|access.Pin) && !c.ObjectsOnly
}

func hasS3Options(w api.GrantRequest) bool {
	return w.Kind != "" || w.ObjectsOnly != nil || w.NoDelete != nil
}

// applyS3Options copies the S3 options that a request sets. The scopes must be set first.
func (c *credential) applyS3Options(w api.GrantRequest) error {
	if !hasS3Options(w) {
		return nil
	}
	if w.NoDelete != nil {
		c.NoDelete = *w.NoDelete
	}
	// NoDelete implies ObjectsOnly, because the key could otherwise add a lifecycle rule that deletes
	// objects.
	c.ObjectsOnly = c.ObjectsOnly || c.NoDelete
	if w.ObjectsOnly != nil {
		c.ObjectsOnly = *w.ObjectsOnly
	}
	c.Kind = cmp.Or(w.Kind, c.Kind)
	switch {
	case !c.isS3():
		return invalid("kind, objects_only, no_delete: only an S3 key has them")
	case c.NoDelete && !c.ObjectsOnly:
		return invalid("objects_only: a key that may not delete needs it; turn no_delete off too")
	case w.Kind != "" && w.Kind != api.Private && w.Kind != api.OnIPFS:
		return invalid("kind: must be %s or %s", api.Private, api.OnIPFS)
	case w.Kind != "" && !c.createsBuckets():
		return invalid("kind: it is for new buckets, and this key cannot create any; leave it out")
	}
	return nil
}
