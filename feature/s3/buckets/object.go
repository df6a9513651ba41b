package buckets

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"iter"
	"math"
	"strconv"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
)

// Content is a stored file. Each record with a Content is one use of its CIDs.
type Content struct {
	Cid      string   `json:"cid,omitempty"`
	Size     int64    `json:"size,omitempty"`
	DAGSize  uint64   `json:"dag,omitempty"` // including inner nodes; for folder links
	ETag     string   `json:"etag,omitempty"`
	Checksum Checksum `json:"sum,omitzero"`
	// Imported is set if the file is a CAR file whose blocks were imported. It is their root CID.
	Imported string `json:"imported,omitempty"`
	// SealedKey decrypts the leaves of private content. Only this cluster's secret opens it.
	SealedKey string `json:"sealed,omitempty"`
}

// IsPrivate reports whether the content is encrypted.
func (c Content) IsPrivate() bool { return c.SealedKey != "" }

// Root returns the CID that is reported to clients. Private content has none.
func (c Content) Root() string {
	if c.IsPrivate() {
		return ""
	}
	return cmp.Or(c.Imported, c.Cid)
}

// cids yields each CID that the content needs a claim on.
func (c Content) cids() iter.Seq2[clusterapi.Cid, error] {
	return func(yield func(clusterapi.Cid, error) bool) {
		for _, text := range []string{c.Cid, c.Imported} {
			if text != "" && !yield(clusterapi.DecodeCid(text)) {
				return
			}
		}
	}
}

// Checksum is an S3 checksum.
type Checksum struct {
	Algorithm string `json:"by"`
	Value     string `json:"is,omitempty"`
	Composite bool   `json:"composite,omitempty"` // computed from the checksums of the parts
}

// Null is the ID of the version that is written while versioning is not enabled.
const Null = "null"

// Object is one version of a key.
type Object struct {
	Key    string `json:"-"`
	Latest bool   `json:"-"`
	Content
	// Stamp is the time of the write in nanoseconds since 1970. It orders the versions of a key.
	Stamp   int64             `json:"stamp"`
	ID      string            `json:"id,omitempty"` // empty: Null
	Type    string            `json:"type,omitempty"`
	Headers map[string]string `json:"headers,omitempty"` // standard ones besides the type
	Meta    map[string]string `json:"meta,omitempty"`
	Tags    map[string]string `json:"tags,omitempty"`
	Lock    Lock              `json:"lock,omitzero"`
	Upload  string            `json:"upload,omitempty"` // the multipart upload that made it
	// StaysPrivate marks an object whose upload asked for encryption, whatever the bucket's kind.
	StaysPrivate bool `json:"private,omitempty"`
	// NullStamp is set only in a key's latest version. It is the Stamp of the earlier version with the
	// ID Null, if there is one.
	NullStamp int64 `json:"null,omitempty"`

	storeKey string // the key of this version's record in the replicated state
	revision uint64 // the revision of the version's record; 0 if there is no record
}

// Lock protects a version from deletion.
type Lock struct {
	Mode  string    `json:"mode,omitempty"`
	Until time.Time `json:"until,omitzero"`
	Legal string    `json:"legal,omitempty"` // ON or OFF
}

// Held reports whether there is a legal hold.
func (l Lock) Held() bool { return l.Legal == "ON" }

// Exists reports whether there is a version with content.
func (o Object) Exists() bool { return o.Cid != "" }

// IsMarker reports whether the version is a delete marker.
func (o Object) IsMarker() bool { return o.Stamp != 0 && !o.Exists() }

// isCAR reports whether the metadata asks to import the content as a CAR file.
func (o Object) isCAR() bool { return strings.EqualFold(o.Meta["import"], "car") }

// Modified returns the time of the write.
func (o Object) Modified() time.Time { return time.Unix(0, o.Stamp).UTC() }

// Version returns the ID of the version.
func (o Object) Version() string { return cmp.Or(o.ID, Null) }

// The ID of a version is its stamp in hex, followed by random characters.
const stampDigits, idLength = 16, 26

func newID(stamp int64) string { return fmt.Sprintf("%016X%s", stamp, rand.Text())[:idLength] }

// stampOf returns the Stamp of the version with the given ID, or 0. The receiver must be the latest
// version of the key.
func (o Object) stampOf(id string) (stamp int64) {
	switch {
	case id == o.Version():
		stamp = o.Stamp
	case id == Null:
		stamp = o.NullStamp
	case len(id) == idLength:
		stamp, _ = strconv.ParseInt(id[:stampDigits], 16, 64)
	}
	return stamp
}

func (b *Bucket) objects() records.Table[Object] {
	return records.NewTable[Object](b.s.o.State, "")
}

// earlierAt returns the record key of an earlier version. Newer versions sort first.
func (b *Bucket) earlierAt(key string, stamp int64) string {
	return b.keyPrefix(fmt.Sprintf("v/%s/%016x", digest(key), math.MaxInt64-stamp))
}

func (b *Bucket) read(ctx context.Context, key, at string) (Object, error) {
	r, err := b.objects().Get(consensus.WithStale(ctx), at)
	if err != nil {
		return Object{}, err
	}
	r.Value.Key, r.Value.storeKey, r.Value.revision = key, at, r.Revision
	return r.Value, nil
}

// head returns the latest version of a key. Every change of any version is conditional on the
// revision of this record.
func (b *Bucket) head(ctx context.Context, key string) (Object, error) {
	if err := checkKey(key); err != nil {
		return Object{}, err
	}
	at, _ := b.recordKey(key)
	o, err := b.read(ctx, key, at)
	if err != nil {
		return Object{}, err
	}
	o.Latest = true
	return o, nil
}

// versionsBefore yields the versions of a key before a stamp, latest first, but never the head.
func (b *Bucket) versionsBefore(ctx context.Context, key string, before int64) iter.Seq2[Object,
	error] {
	return func(yield func(Object, error) bool) {
		if b.Versioning == "" {
			return
		}
		for o, err := range b.recordsBetween(ctx, b.earlierAt(key, before-1), b.earlierAt(key, 0)) {
			o.Key = key
			if !yield(o, err) {
				return
			}
		}
	}
}

// Get returns a version of a key, which may be a delete marker. An empty ID means the latest. The
// errors include ErrNoKey and ErrNoVersion.
func (b *Bucket) Get(ctx context.Context, key, id string) (Object, error) {
	_, o, err := b.find(ctx, key, id)
	return o, err
}

func (b *Bucket) find(ctx context.Context, key, id string) (head, o Object, err error) {
	if id != "" && id != Null && len(id) != idLength {
		return head, o, ErrBadID
	}
	for seen := uint64(0); ; seen = head.revision {
		head, err = b.head(ctx, key)
		switch {
		case err != nil:
			return head, Object{}, err
		case head.revision == 0:
			return head, Object{}, ErrNoKey
		case id == "" || id == head.Version():
			return head, head, nil
		case head.revision == seen: // no write raced with the failed lookup, so the version is missing
			return head, Object{}, ErrNoVersion
		}
		o, err = b.read(ctx, key, b.earlierAt(key, head.stampOf(id)))
		if err != nil || o.revision != 0 && o.Version() == id {
			return head, o, err
		}
	}
}
