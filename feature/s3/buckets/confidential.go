package buckets

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
)

var _ pins.Confidential = (*Store)(nil)

// Confidential implements pins.Confidential. It returns true for every record of a bucket that has
// had private objects, and for the leftover records of a removed bucket.
func (s *Store) Confidential(ctx context.Context, key string) (bool, error) {
	name, isBucket := strings.CutPrefix(key, s.buckets.Prefix)
	rest, isObject := strings.CutPrefix(key, space.Object+"/")
	if !isBucket && !isObject {
		return false, nil
	}
	id, _, _ := strings.Cut(rest, "/")
	if isObject {
		name, _, _ = strings.Cut(id, "~")
	}
	stored, err := s.o.State.Value(consensus.WithStale(ctx), s.buckets.Prefix+name)
	if errors.Is(err, state.ErrNotFound) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	last := s.lastDecoded.Load()
	if last == nil || !bytes.Equal(last.record, stored.Data) {
		found, damaged := s.buckets.Codec.Decode(stored.Data)
		last = &decodedBucket{stored.Data, found.ID, damaged != nil || found.HadPrivate}
		s.lastDecoded.Store(last)
	}
	return last.confidential || isObject && last.id != id, nil
}

// decodedBucket caches the bucket record that Store.Confidential decoded last, because a backup
// calls that method for each object.
type decodedBucket struct {
	record       []byte
	id           string
	confidential bool
}

// EachPrivatized calls f with the ID of each private bucket that was once on IPFS. The argument
// done is true if all objects of the bucket are encrypted by now.
func (s *Store) EachPrivatized(ctx context.Context,
	f func(id string, since time.Time, done bool)) error {
	// Unreadable buckets are skipped here, because the backup reports them.
	all, err := s.buckets.Readable(ctx, func(records.UnreadableRecord) {})
	for _, record := range all {
		if b := record.Value; b.IsPrivate() && !b.KindChanged.IsZero() {
			_, err := s.o.State.Value(ctx, kindNotes+record.ID)
			if err != nil && !errors.Is(err, state.ErrNotFound) {
				return err
			}
			f(b.ID, b.KindChanged, err != nil)
		}
	}
	return err
}

// EachSaved returns a visitor that calls f with the ID and name of each bucket in a backup,
// possibly several times per bucket. It works without the cluster's secret, but then misses empty
// buckets that once had private objects.
func (s *Store) EachSaved(f func(id, name string)) backup.Visitor {
	return backup.Visitor{Verified: true,
		Value: func(v backup.Value) error {
			if name, ok := strings.CutPrefix(v.Key, s.buckets.Prefix); ok {
				saved, _ := s.buckets.Codec.Decode(v.Data) // a damaged record may yield an empty ID
				f(saved.ID, name)
			}
			return nil
		},
		Pin: func(p backup.Pin) error {
			for _, c := range p.Claims {
				if id, ok := strings.CutPrefix(c.Owner, authz.ForBucket); ok {
					name, _, _ := strings.Cut(id, "~")
					f(id, name)
				}
			}
			return nil
		}}
}
