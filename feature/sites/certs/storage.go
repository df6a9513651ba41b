package certs

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/syncs"
)

// lease is how long a lock outlives its peer. certmagic locks only to register the account.
const lease = 20 * time.Second

// storage is a certmagic.Storage for the ACME account and the open challenges. Reads are
// linearizable, so a peer knows a challenge before the authority asks for it. Writes act for the
// operator, whatever context certmagic passes.
type storage struct {
	files records.Table[[]byte]
	locks records.Table[time.Time] // lease expiry times
	now   func() time.Time
}

func newStorage(o Options) *storage {
	return &storage{now: o.Now,
		files: records.Table[[]byte]{State: o.State, Prefix: space.Cert + "/file/",
			Codec: records.Bytes(), Sealer: o.Sealer},
		locks: records.Table[time.Time]{State: o.State, Prefix: space.Cert + "/lock/",
			Codec: records.JSON[time.Time](0), Sealer: o.Sealer}}
}

// Store implements certmagic.Storage.
func (s *storage) Store(ctx context.Context, key string, value []byte) error {
	return records.Commit(authz.AsOperator(ctx), s.files.State, s.files.Put(key, value))
}

// Load implements certmagic.Storage.
func (s *storage) Load(ctx context.Context, key string) ([]byte, error) {
	r, err := s.files.Get(ctx, key)
	if err == nil && r.Revision == 0 {
		err = fs.ErrNotExist
	}
	return r.Value, err
}

// Delete implements certmagic.Storage, for files.
func (s *storage) Delete(ctx context.Context, key string) error {
	_, err := s.files.State.Commit(authz.AsOperator(ctx), consensus.CommitOptions{},
		pinset.DelValueOp(s.files.Prefix+key))
	return err
}

// Exists implements certmagic.Storage.
func (s *storage) Exists(ctx context.Context, key string) bool {
	_, err := s.Stat(ctx, key)
	return err == nil
}

// Stat implements certmagic.Storage.
func (s *storage) Stat(ctx context.Context, key string) (certmagic.KeyInfo, error) {
	data, err := s.Load(ctx, key)
	info := certmagic.KeyInfo{Key: key, Size: int64(len(data)), IsTerminal: err == nil}
	if errors.Is(err, fs.ErrNotExist) {
		_, err = s.List(ctx, key, false)
	}
	return info, err
}

// List implements certmagic.Storage.
func (s *storage) List(ctx context.Context, dir string, recursive bool) (keys []string, err error) {
	prefix := s.files.Prefix + dir + "/"
	values, err := s.files.State.Values(ctx, prefix)
	if err == nil && len(values) == 0 {
		err = fs.ErrNotExist
	}
	for _, v := range values {
		below := strings.TrimPrefix(v.Key, prefix)
		if !recursive {
			below, _, _ = strings.Cut(below, "/")
		}
		keys = append(keys, dir+"/"+below)
	}
	return slices.Compact(keys), err
}

// Lock implements certmagic.Locker.
func (s *storage) Lock(ctx context.Context, name string) error {
	for waits := true; waits; waits = syncs.Sleep(ctx, pollEvery) {
		held, err := s.locks.Get(ctx, name)
		if err != nil {
			return err
		}
		if s.now().Before(held.Value) {
			continue
		}
		held.Value = s.now().Add(lease)
		err = records.Commit(authz.AsOperator(ctx), s.locks.State, s.locks.Set(held))
		if !errors.Is(err, consensus.ErrConflict) {
			return err
		}
	}
	return ctx.Err()
}

// Unlock implements certmagic.Locker.
func (s *storage) Unlock(ctx context.Context, name string) error {
	_, err := s.locks.State.Commit(authz.AsOperator(ctx), consensus.CommitOptions{},
		pinset.DelValueOp(s.locks.Prefix+name))
	return err
}
