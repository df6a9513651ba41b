package names

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	record "github.com/libp2p/go-libp2p-record"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	table "github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
)

// Keys of the records among the values of the cluster. Each is followed by the name in base 36.
const (
	published = space.IPNS + "/"   // published with a key of the cluster; always current
	stored    = space.Record + "/" // stored by a client; the network may have a newer one
)

// strangerPatience bounds the wait for the leader when this peer does not know a name. Then the
// name counts as that of another publisher.
const strangerPatience = 2 * time.Second

// records are the IPNS records of the cluster.
type records struct {
	values    table.State
	validator record.Validator
	now       func() time.Time
	note      func(context.Context, error) error // gets every failure
	sites     string                             // domain whose subdomains are labels; may be empty
	follow    func(context.Context, ipns.Name, path.Path, []consensus.Op) error
	decoded   *lru.Cache[string, table.Record[wire.Name]]
}

// find returns the valid record of a name, or nil. ours reports whether the cluster has published
// it. The result has everything that was acknowledged before the call, unless ctx is stale.
func (r *records) find(ctx context.Context, name ipns.Name) (rec []byte, ours bool, err error) {
	if err := r.catchUp(ctx, name); ctx.Err() != nil {
		return nil, false, ctx.Err()
	} else if err != nil {
		return nil, false, r.note(ctx, httperr.With(http.StatusServiceUnavailable,
			fmt.Errorf("read record of a name: %w", err)))
	}
	for _, place := range []string{published, stored} {
		value, err := r.here(ctx, place+name.String())
		if err != nil {
			return nil, false, err
		}
		if value.Data != nil && r.validate(name, value.Data) == nil {
			return value.Data, place == published, nil
		}
	}
	return nil, false, nil
}

// validate checks a record. It has expired when the cluster's clock says so, and not this
// machine's.
func (r *records) validate(name ipns.Name, raw []byte) error {
	err := r.validator.Validate(string(name.RoutingKey()), raw)
	if err != nil && !errors.Is(err, ipns.ErrExpiredRecord) {
		return err
	}
	rec, err := ipns.UnmarshalRecord(raw)
	if err != nil {
		return err
	}
	end, err := rec.Validity()
	if err == nil && r.now().After(end) {
		err = ipns.ErrExpiredRecord
	}
	return err
}

// catchUp waits until this peer has applied everything that was acknowledged. For names of other
// publishers it may fail.
func (r *records) catchUp(ctx context.Context, name ipns.Name) error {
	known, err := r.here(ctx, published+name.String())
	if err != nil {
		return err
	}
	if known.Data != nil {
		return r.values.Barrier(ctx)
	}
	limited, cancel := context.WithTimeout(ctx, strangerPatience)
	defer cancel()
	if r.values.Barrier(limited) != nil {
		return ctx.Err()
	}
	return nil
}

// here returns a value by this peer's applied state. Without data there is none.
func (r *records) here(ctx context.Context, key string) (consensus.Value, error) {
	value, err := r.values.Value(consensus.WithStale(ctx), key)
	if errors.Is(err, state.ErrNotFound) {
		return consensus.Value{Key: key}, nil
	}
	if err != nil {
		return value, fmt.Errorf("read record of a name: %w", err)
	}
	return value, nil
}

// set stores a record if the revision of the value matches. Otherwise the error is
// consensus.ErrConflict.
func (r *records) set(ctx context.Context, key string, rec []byte, revision uint64) error {
	return r.commit(ctx, consensus.SetValueOp(key, rec).IfRevision(revision))
}

// publish is set for a record that may lead one of the cluster's names elsewhere. claim records the
// owner of a new name.
func (r *records) publish(ctx context.Context, name ipns.Name, rec []byte, revision uint64,
	claim ...consensus.Op) error {
	ops := append(claim, consensus.SetValueOp(published+name.String(), rec).IfRevision(revision))
	to, err := valueOf(rec)
	if err != nil || r.follow == nil {
		return r.commit(ctx, ops...)
	}
	if err = r.follow(ctx, name, to, ops); err == nil || errors.Is(err, consensus.ErrConflict) {
		return err
	}
	return r.note(ctx, fmt.Errorf("commit record of a name: %w", err))
}

// valueOf returns where a record leads.
func valueOf(raw []byte) (path.Path, error) {
	rec, err := ipns.UnmarshalRecord(raw)
	if err != nil {
		return nil, err
	}
	return rec.Value()
}

// commit makes all changes or none.
func (r *records) commit(ctx context.Context, ops ...consensus.Op) error {
	done, err := r.values.CommitAtomic(ctx, ops...)
	if err != nil {
		return r.note(ctx, fmt.Errorf("commit record of a name: %w", err))
	}
	return done.Err()
}

// errOlder has the text of the DHT's error.
var errOlder = errors.New("can't replace a newer value with an older value")

// put stores a client's record. It replaces a record that the cluster has published, or is stored
// in the space for clients.
func (r *records) put(ctx context.Context, name ipns.Name, rec []byte) error {
	_, ours, err := r.find(ctx, name)
	if err != nil {
		return err
	}
	if ours {
		return r.replace(ctx, published, name, rec)
	}
	return r.replace(ctx, stored, name, rec)
}

// replace stores a record in a place. Like the DHT it refuses invalid records, and records older
// than the stored one.
func (r *records) replace(ctx context.Context, place string, name ipns.Name, rec []byte) error {
	if err := r.validate(name, rec); err != nil {
		return err
	}
	for {
		old, err := r.here(ctx, place+name.String())
		if err != nil || bytes.Equal(old.Data, rec) {
			return err
		}
		if old.Data != nil && r.validate(name, old.Data) == nil {
			best, err := r.validator.Select(string(name.RoutingKey()), [][]byte{rec, old.Data})
			if err != nil {
				return err
			}
			if best != 0 {
				return errOlder
			}
		}
		if place == published {
			err = r.publish(ctx, name, rec, old.Revision)
		} else {
			err = r.set(ctx, old.Key, rec, old.Revision)
		}
		if !errors.Is(err, consensus.ErrConflict) {
			return err
		}
	}
}
