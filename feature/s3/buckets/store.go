package buckets

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs/boxo/blockstore"
	ipld "github.com/ipfs/go-ipld-format"
	"golang.org/x/sync/singleflight"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/internal/ordered"
	"github.com/underlay/underlay/peer/ipfs/coldread"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Options configure a Store. All are required.
type Options struct {
	State     *consensus.Consensus
	Pins      *pins.Pinset
	Sites     *sites.Sites
	DAG       ipld.NodeGetter                  // reads blocks from any member
	Blocks    blockstore.Blockstore            // this peer's
	Cold      *coldread.Reads                  // may be nil
	Owner     func(account string) authz.Owner // returns an account with its quota
	Now       func() time.Time                 // the cluster's time, from all members' clocks
	Documents Documents
	// CheckCopies returns an error unless the cluster can keep this number of copies of existing
	// content.
	CheckCopies func(context.Context, replication.Copies) error
	Collect     func(context.Context) error // collects garbage on all members that respond
	Sealer      Sealer
	DefaultKind Kind // the kind of a bucket created without one; empty: Private
}

// Store manages a cluster's buckets. It is safe for concurrent use.
type Store struct {
	o       Options
	buckets records.Table[Settings]
	// faultCache caches the errors in each bucket's documents, by bucket name.
	faultCache *lru.Cache[string, checkedDocuments]
	// bucketCache caches the buckets of recent requests, by name.
	bucketCache *lru.Cache[string, *cachedBucket]
	builds      buildCache
	// rewriteSlice is how long the leader rewrites one bucket before it saves its progress and turns
	// to other buckets.
	rewriteSlice time.Duration
	extraPins    uint64             // the constant maxExtraPins; tests lower it
	preparing    singleflight.Group // merges concurrent calls of prepareReplacement
	lastDecoded  atomic.Pointer[decodedBucket]
	readLimits   *ordered.Limits
	checkedSites atomic.Bool // true once this leader has checked all websites for hidden objects
}

// New returns the store.
func New(o Options) *Store {
	checked, _ := lru.New[string, checkedDocuments](maxCachedFaults) // fails only if the size is 0
	recent, _ := lru.New[string, *cachedBucket](maxCachedBuckets)
	return &Store{o: o, faultCache: checked, bucketCache: recent, rewriteSlice: time.Second,
		extraPins: maxExtraPins, readLimits: readLimits(o),
		buckets: records.Table[Settings]{State: o.State,
			Prefix: space.BucketSettings, Codec: settingsCodec()}}
}

// The states of versioning. It is empty until it is first enabled.
const (
	Enabled   = "Enabled"
	Suspended = "Suspended"
)

// Settings is the record of a bucket.
type Settings struct {
	// ID is the name with a random suffix. A later bucket of the same name gets a new ID.
	ID         string           `json:"id"`
	Account    string           `json:"account,omitempty"` // empty: the operator's
	Created    time.Time        `json:"created"`
	Versioning string           `json:"versioning,omitempty"`
	Retain     DefaultRetention `json:"retain,omitzero"`
	Rules      []Rule           `json:"rules,omitempty"`
	Site       Site             `json:"site,omitzero"`
	Kind       Kind             `json:"kind,omitempty"`
	// KindChanged is when the bucket last became private, or ceased to be.
	KindChanged time.Time `json:"turned,omitzero"`
	// HadPrivate is set before the bucket's first private object is stored. Only a restore can clear
	// it.
	HadPrivate bool `json:"had_private,omitempty"`
	// Restricted buckets stay private, because their public access block says so.
	Restricted bool `json:"restricted,omitempty"`
	// Documents are settings that only package s3 reads, such as the policy.
	Documents map[string]string `json:"documents"`
	// Closing is left by an interrupted removal of release 0.5. Any write clears the mark.
	Closing bool `json:"closing,omitempty"`
}

// DefaultRetention is the default retention for new objects.
type DefaultRetention struct {
	Mode  string `json:"mode"`
	Years int    `json:"years,omitempty"`
	Days  int    `json:"days,omitempty"`
}

// Bucket is a bucket as it was looked up for one request. Its reads see every change that was
// acknowledged before the lookup, and do not query the leader again. [Store.ForWrite] is the
// exception.
type Bucket struct {
	Settings
	Name string
	// KeepsObjects makes writes return ErrOverwrite or ErrExpiringTags instead of destroying bytes.
	KeepsObjects bool

	s        *Store
	revision uint64
	// true if the lookup has not queried the leader; see Store.ForWrite
	mayLag  bool
	options consensus.CommitOptions // see Bucket.withOptions; reload keeps them
}

func (s *Store) bucketOf(r records.Record[Settings]) *Bucket {
	return &Bucket{Settings: r.Value, Name: r.ID, s: s, revision: r.Revision}
}

// record returns the bucket's record as it was when b was loaded, with that revision.
func (b *Bucket) record() records.Record[Settings] {
	return records.Record[Settings]{ID: b.Name, Value: b.Settings, Revision: b.revision}
}

// Bucket returns a bucket of any account, or ErrNoBucket.
func (s *Store) Bucket(ctx context.Context, name string) (*Bucket, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, fmt.Errorf("open bucket %.63s: %w", name, err)
	}
	r, err := s.buckets.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	if r.Revision == 0 {
		return nil, fmt.Errorf("%.63s: %w", name, ErrNoBucket)
	}
	return s.bucketOf(r), nil
}

// OwnBucket is like Bucket, but returns ErrNoBucket unless the owner of ctx may change the bucket.
// Its policy may still deny that, see [Bucket.Permission].
func (s *Store) OwnBucket(ctx context.Context, name string) (*Bucket, error) {
	b, err := s.Bucket(ctx, name)
	if err != nil {
		return nil, err
	}
	if !b.belongsTo(authz.OwnerOf(ctx)) {
		return nil, fmt.Errorf("%.63s: %w", name, ErrNoBucket)
	}
	return b, nil
}

func (b *Bucket) belongsTo(who authz.Owner) bool {
	return who.May(authz.Change, authz.KindClaim, b.Account)
}

// List returns the buckets that the owner of ctx may change, by name.
func (s *Store) List(ctx context.Context) ([]*Bucket, error) {
	list, unreadable, err := s.Readable(ctx)
	if err := cmp.Or(err, errors.Join(unreadable...)); err != nil {
		return nil, err
	}
	return list, nil
}

// Readable is List for work that goes on despite unreadable buckets. It returns their errors too.
func (s *Store) Readable(ctx context.Context) (list []*Bucket, unreadable []error, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, nil, fmt.Errorf("list buckets: %w", err)
	}
	all, err := s.buckets.Readable(ctx,
		func(u records.UnreadableRecord) { unreadable = append(unreadable, u.Err) })
	for _, r := range all {
		if b := s.bucketOf(r); b.belongsTo(authz.OwnerOf(ctx)) {
			list = append(list, b)
		}
	}
	return list, unreadable, err
}

// Create makes a bucket for the owner of ctx, or returns ErrExists.
func (s *Store) Create(ctx context.Context, name string, with Settings) error {
	if !validName(name) {
		return fmt.Errorf("%.64q: %w", name, ErrBadName)
	}
	// A name with ".." is invalid, but a build before 0.3 may have created such a bucket.
	if strings.Contains(name, "..") {
		_, err := s.Bucket(ctx, name)
		if errors.Is(err, ErrNoBucket) {
			return fmt.Errorf("%q: %w", name, ErrBadName)
		}
		if err != nil {
			return err
		}
	}
	with.Kind = cmp.Or(with.Kind, s.o.DefaultKind, Private)
	if err := checkKind(with.Kind); err != nil {
		return err
	}
	with.HadPrivate = with.Kind == Private
	with.ID = name + "~" + strings.ToLower(rand.Text()[:8])
	with.Account, with.Created = authz.OwnerOf(ctx).Name, s.o.Now().UTC()
	if with.Documents == nil {
		with.Documents = make(map[string]string)
	}
	authz.Describe(ctx, "create the bucket %s", name)
	err := records.Commit(ctx, s.o.State, s.buckets.Put(name, with).IfRevision(0))
	if errors.Is(err, consensus.ErrConflict) {
		return fmt.Errorf("%s: %w", name, ErrExists)
	}
	return err
}

func validName(name string) bool {
	_, notIP := netip.ParseAddr(name)
	return len(name) >= 3 && len(name) <= 63 && notIP != nil && strings.Trim(name, ".-") == name &&
		strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789.-") == "" &&
		name != "healthz" && name != "readyz" // these names are the URL paths of the health checks
}

// reload returns the bucket as this peer knows it now.
func (b *Bucket) reload(ctx context.Context) (*Bucket, error) {
	lookUp := b.s.Bucket
	if b.mayLag { // the cache suffices, because each commit of a write compares the bucket's revision
		lookUp = b.s.cached
	}
	now, err := lookUp(consensus.WithStale(ctx), b.Name)
	if err != nil {
		return nil, err
	}
	if now.ID != b.ID {
		return nil, fmt.Errorf("%s: %w", b.Name, ErrNoBucket)
	}
	now.options = b.options
	return now, nil
}

// Change changes the settings. edit may be called several times. After a change of the kind the
// leader rewrites the objects, see [Bucket.KindProgress]. It returns ErrHasObjects if edit would
// make a bucket with objects private.
func (b *Bucket) Change(ctx context.Context, edit func(*Settings) error) error {
	return b.changeSettings(ctx, false, edit)
}

// changeSettings is Change. If collects is true, the leader collects garbage after the rewriting,
// so a bucket with objects may become private.
func (b *Bucket) changeSettings(ctx context.Context, collects bool,
	edit func(*Settings) error) error {
	var now *Bucket
	var kindChanged bool
	done, err := b.s.o.State.Transact(ctx, func(ctx context.Context) (_ []pinset.Op, err error) {
		now, err = b.reload(ctx)
		if err != nil {
			return nil, err
		}
		now.Closing = false
		before := now.Settings
		before.Documents = maps.Clone(before.Documents)
		if err := edit(&now.Settings); err != nil {
			return nil, err
		}
		ops, err := now.applyKind(ctx, before, collects)
		if err != nil {
			return nil, err
		}
		kindChanged = len(ops) > 0
		return append(ops, b.s.buckets.Set(now.record())), nil
	}, consensus.CommitOptions{})
	if err != nil {
		return err
	}
	b.Settings, b.revision = now.Settings, done.Index
	if err := b.s.o.State.WaitApplied(ctx, done.Index); err != nil || !kindChanged {
		return err
	}
	return b.endIfEmpty(ctx, done.Index)
}

// Give hands the bucket and its website over to the account with a name or ID. The objects count
// toward its quota and may exceed it. The website must fit the quota, or nothing changes.
func (b *Bucket) Give(ctx context.Context, account string) error {
	to, err := accounts.OwnerNamed(ctx, b.s.o.State, account)
	if err != nil {
		return err
	}
	if b.Site.On {
		_, err := b.s.o.Sites.Change(authz.AsSideEffect(ctx), b.Site.IPNS,
			api.NameRequest{Account: account})
		if err != nil {
			return err
		}
	}
	authz.Describe(ctx, "give the bucket %s to %s", b.Name, account)
	err = b.Change(ctx, func(s *Settings) error {
		s.Account = to.Name
		return nil
	})
	if err != nil {
		return err
	}
	return b.handOverClaims(ctx, to)
}

// handOverClaims charges the bucket's content to an account, even beyond its quota.
func (b *Bucket) handOverClaims(ctx context.Context, to authz.Owner) error {
	unlimited := authz.WithOwner(ctx, authz.Owner{Name: authz.OwnerOf(ctx).Name})
	err := b.s.o.Pins.Accounts.HandOverClaims(unlimited, b.claimant(), to, b.rootsDuringWrites)
	if err != nil {
		return fmt.Errorf("hand over the objects of %s: %w; repeat the request to move the rest",
			b.Name, err)
	}
	return nil
}

// asOwner returns a context for work on behalf of the bucket's account, charged to its quota. If
// ctx has no authz.Owner, asOwner returns ctx unchanged.
func (b *Bucket) asOwner(ctx context.Context) context.Context {
	if authz.CheckOwner(ctx) != nil {
		return ctx
	}
	return authz.WithOwner(ctx, b.s.o.Owner(b.Account))
}

// keyPrefix returns the key prefix for one kind of the bucket's records.
func (b *Bucket) keyPrefix(kind string) string { return space.Object + "/" + b.ID + "/" + kind }

// ToAPI returns the bucket as clients see it.
func (b *Bucket) ToAPI() api.Bucket {
	shown := api.Bucket{Name: b.Name, Account: cmp.Or(b.Account, authz.ByCluster),
		Created: b.Created, Versioning: b.Versioning, Faults: b.Faults(),
		Kind: string(cmp.Or(b.Kind, OnIPFS)), Unchosen: b.Kind == ""}
	if b.Site.On {
		shown.Website, shown.Problem = b.Site.IPNS, b.Site.Problem
		shown.Omitted = b.Site.Omitted
	}
	return shown
}
