// Package shares has the links by which the public gateway serves private objects.
//
// Promise: a link shows one version of one object. It ends when it expires or is revoked, when that
// version is no longer the latest, and when the bucket is removed, changes its owner or goes on
// IPFS. Each request queries the leader, so it sees every acknowledged change, or fails. Not
// promised: that a download which has begun is cut off.
//
// Start reading at [Store.Create] and [Store.ServeHTTP].
package shares

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/internal/httperr"
)

// Path is the path of all links on the gateway. The ID of a link follows it. The token is in the
// query, which no log or trace records.
const Path = gatewayconf.PrivatePath + "share/"

const (
	tokenParameter = "token"
	// MaxLifetime is the longest time for which a link can be valid.
	MaxLifetime = 365 * 24 * time.Hour
	// maxLinks bounds the links of a bucket. Concurrent requests may exceed it slightly.
	maxLinks = 1000
	// An ID has groupDigits that all links of a bucket share, and then random ones.
	groupDigits, idDigits = 12, 24
)

// errEnded is the error for every invalid share link, so that it does not reveal the reason.
var errEnded = errors.New("this link has expired, was revoked, or is incomplete")

// Store manages the links of a cluster. It is safe for concurrent use.
type Store struct {
	state   *consensus.Consensus
	buckets *buckets.Store
	now     func() time.Time // by the clocks of all members
	links   records.Table[record]
}

// New returns the store.
func New(state *consensus.Consensus, b *buckets.Store, now func() time.Time) *Store {
	return &Store{state, b, now, records.NewTable[record](state, space.Share+"/")}
}

// record is a stored link.
type record struct {
	Hash     []byte    `json:"hash"` // SHA-256 of the token
	Bucket   string    `json:"bucket"`
	BucketID string    `json:"bucket_id"`
	Account  string    `json:"account,omitempty"` // the bucket's owner at the time
	Key      string    `json:"key"`
	Stamp    int64     `json:"stamp"` // of the version
	Created  time.Time `json:"created"`
	Expires  time.Time `json:"expires"`
}

// Link is a valid link.
type Link struct {
	ID, Key          string
	Created, Expires time.Time
	Address          string // path and query on the gateway; only Create knows it
}

func hashOf(text string) []byte {
	sum := sha256.Sum256([]byte(text))
	return sum[:]
}

// groupOf returns the beginning of the IDs of a bucket's links.
func groupOf(b *buckets.Bucket) string { return hex.EncodeToString(hashOf(b.ID))[:groupDigits] }

// IsPrivate reports whether an object must be reached without its CID.
func IsPrivate(b *buckets.Bucket, o buckets.Object) bool { return b.IsPrivate() || o.IsPrivate() }

// Readable returns the latest version of an object, if the policy allows reading it. Its refusals
// do not name the object, because they may be logged.
func Readable(ctx context.Context, b *buckets.Bucket, may buckets.Permission,
	key string) (buckets.Object, error) {
	if may(buckets.AccessRequest{Action: buckets.GetObject, Key: key}) != nil {
		return buckets.Object{}, httperr.With(http.StatusForbidden, fmt.Errorf(
			"the policy of the bucket %s denies reading this object; change the policy first", b.Name))
	}
	o, err := b.Get(ctx, key, "")
	if err == nil && !o.Exists() {
		err = buckets.ErrNoKey
	}
	return o, err
}

// Create returns a new link to the latest version of a private object, if the policy allows reading
// it. The bucket comes from buckets.Store.OwnBucket.
func (s *Store) Create(ctx context.Context, b *buckets.Bucket, may buckets.Permission, key string,
	lifetime time.Duration) (Link, error) {
	if lifetime <= 0 || lifetime > MaxLifetime {
		return Link{}, httperr.With(http.StatusBadRequest,
			errors.New("a link must expire within a year; choose another time"))
	}
	o, err := Readable(ctx, b, may, key)
	if err != nil {
		return Link{}, err
	}
	if !IsPrivate(b, o) {
		return Link{}, httperr.With(http.StatusConflict, fmt.Errorf(
			"the bucket %s is on IPFS, where a link cannot end; share the object's CID", b.Name))
	}
	if err := s.checkCapacity(ctx, b); err != nil {
		return Link{}, err
	}
	id, token := (groupOf(b) + strings.ToLower(rand.Text()))[:idDigits], rand.Text()
	now := s.now().UTC()
	link := record{Hash: hashOf(token), Bucket: b.Name, BucketID: b.ID, Account: b.Account, Key: key,
		Stamp: o.Stamp, Created: now, Expires: now.Add(lifetime)}
	authz.Describe(ctx, "create the share link %s in the bucket %s, until %s", id, b.Name,
		link.Expires.Format(time.RFC3339))
	if err := records.Commit(ctx, s.state, s.links.Put(id, link).IfRevision(0)); err != nil {
		return Link{}, fmt.Errorf("create a link in the bucket %s: %w", b.Name, err)
	}
	return Link{id, key, now, link.Expires, Path + id + "?" + tokenParameter + "=" + token}, nil
}

func (s *Store) checkCapacity(ctx context.Context, b *buckets.Bucket) error {
	all, err := s.List(ctx, b)
	if err == nil && len(all) >= maxLinks {
		return httperr.With(http.StatusConflict,
			fmt.Errorf("the bucket %s has %d links already; revoke some first", b.Name, len(all)))
	}
	return err
}

// List returns the valid links of a bucket, the latest first.
func (s *Store) List(ctx context.Context, b *buckets.Bucket) (list []Link, err error) {
	values, err := s.state.Values(ctx, s.links.Prefix+groupOf(b))
	if err != nil {
		return nil, err
	}
	all, err := s.links.Read(values)
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		switch _, err := s.objectIn(ctx, b, r.Value); {
		case err == nil:
			list = append(list, Link{ID: r.ID, Key: r.Value.Key, Created: r.Value.Created,
				Expires: r.Value.Expires})
		case !errors.Is(err, errEnded):
			return nil, err
		}
	}
	slices.SortFunc(list, func(x, y Link) int { return y.Created.Compare(x.Created) })
	return list, nil
}

// Revoke ends a link of a bucket on all peers. The bucket comes from buckets.Store.OwnBucket.
func (s *Store) Revoke(ctx context.Context, b *buckets.Bucket, id string) error {
	r, err := s.get(ctx, id)
	if err != nil {
		return err
	}
	if r.Value.BucketID != b.ID {
		return httperr.With(http.StatusNotFound,
			fmt.Errorf("the bucket %s has no such link; it may have ended already", b.Name))
	}
	authz.Describe(ctx, "revoke the share link %s in the bucket %s", id, b.Name)
	err = records.Commit(ctx, s.state, s.links.Delete(r))
	if errors.Is(err, consensus.ErrConflict) { // a record changes only by its removal
		return nil
	}
	return err
}

// get returns the record with an ID, which may be any text. A missing record is zero.
func (s *Store) get(ctx context.Context, id string) (records.Record[record], error) {
	if len(id) != idDigits {
		return records.Record[record]{}, nil
	}
	return s.links.Get(ctx, id)
}

// target returns the object of a link, or errEnded. The link must have been read from the leader,
// so that this peer has all earlier changes.
func (s *Store) target(ctx context.Context, link record) (*buckets.Bucket, buckets.Object, error) {
	b, err := s.buckets.Bucket(consensus.WithStale(ctx), link.Bucket)
	if errors.Is(err, buckets.ErrNoBucket) {
		err = errEnded
	}
	if err != nil {
		return nil, buckets.Object{}, err
	}
	o, err := s.objectIn(ctx, b, link)
	return b, o, err
}

// objectIn returns a share link's object, or errEnded. It alone decides whether a link is valid.
func (s *Store) objectIn(ctx context.Context, b *buckets.Bucket,
	link record) (buckets.Object, error) {
	if b.ID != link.BucketID || b.Account != link.Account || !s.now().Before(link.Expires) {
		return buckets.Object{}, errEnded
	}
	o, err := b.Get(ctx, link.Key, "")
	if errors.Is(err, buckets.ErrNoKey) || err == nil && (o.Stamp != link.Stamp || !IsPrivate(b, o)) {
		return buckets.Object{}, errEnded
	}
	return o, err
}
