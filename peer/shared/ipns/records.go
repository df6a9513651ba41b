package ipns

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/httperr"
)

// Key prefixes of the records among the replicated values. Each is followed by the name in base 36.
const (
	publishedPrefix = space.IPNS + "/"   // published with a key of the cluster; always current
	storedPrefix    = space.Record + "/" // stored by a client; the network may have a newer one
)

// unknownNameTimeout bounds the wait for the leader when this peer does not know a name. After that
// the name counts as foreign.
const unknownNameTimeout = 2 * time.Second

// find returns the valid record of a name, or nil. ours reports whether the cluster has published
// it. The result includes every change acknowledged before the call, unless ctx is stale.
func (s *Service) find(ctx context.Context, name ipns.Name) (rec []byte, ours bool, err error) {
	if err := s.catchUpError(ctx, s.catchUp(ctx, name)); err != nil {
		return nil, false, err
	}
	for _, prefix := range []string{publishedPrefix, storedPrefix} {
		value, err := s.appliedValue(ctx, prefix+name.String())
		if err != nil {
			return nil, false, err
		}
		if value.Data != nil && s.validate(name, value.Data) == nil {
			return value.Data, prefix == publishedPrefix, nil
		}
	}
	return nil, false, nil
}

// validate checks a record. Expiry follows the cluster's clock, not this machine's.
func (s *Service) validate(name ipns.Name, raw []byte) error {
	err := s.node.RecordValidator.Validate(string(name.RoutingKey()), raw)
	if err != nil && !errors.Is(err, ipns.ErrExpiredRecord) {
		return err
	}
	rec, err := ipns.UnmarshalRecord(raw)
	if err != nil {
		return err
	}
	end, err := rec.Validity()
	if err == nil && s.o.Now().After(end) {
		err = ipns.ErrExpiredRecord
	}
	return err
}

// catchUp waits until this peer has applied everything that was acknowledged. For other publishers'
// names the wait is best effort.
func (s *Service) catchUp(ctx context.Context, name ipns.Name) error {
	known, err := s.appliedValue(ctx, RecordKey(name))
	if err != nil {
		return err
	}
	if known.Data != nil {
		return s.o.Values.Barrier(ctx)
	}
	limited, cancel := context.WithTimeout(ctx, unknownNameTimeout)
	defer cancel()
	if s.o.Values.Barrier(limited) != nil {
		return ctx.Err()
	}
	return nil
}

// catchUpError returns a request's error for the result of its wait for the leader, or nil.
func (s *Service) catchUpError(ctx context.Context, err error) error {
	if ctx.Err() != nil || err == nil {
		return ctx.Err()
	}
	return s.o.OnError(ctx, httperr.With(http.StatusServiceUnavailable,
		fmt.Errorf("read record of a name: %w", err)))
}

// appliedValue returns a value from this peer's applied state. A missing value has no data.
func (s *Service) appliedValue(ctx context.Context, key string) (pinset.Value, error) {
	value, err := s.o.Values.Value(consensus.WithStale(ctx), key)
	if errors.Is(err, state.ErrNotFound) {
		return pinset.Value{Key: key}, nil
	}
	if err != nil {
		return value, fmt.Errorf("read record of a name: %w", err)
	}
	return value, nil
}

// set stores a record if the revision of the value matches. Otherwise the error is
// consensus.ErrConflict.
func (s *Service) set(ctx context.Context, key string, rec []byte, revision uint64) error {
	return s.commit(ctx, pinset.SetValueOp(key, rec).IfRevision(revision))
}

// publish is like set, for a record that may change the target of one of the cluster's names. claim
// records the owner of a new name.
func (s *Service) publish(ctx context.Context, name ipns.Name, rec []byte, revision uint64,
	claim ...pinset.Op) error {
	if err := s.refuseInTrial(ctx); err != nil {
		return err
	}
	ops := append(claim, pinset.SetValueOp(RecordKey(name), rec).IfRevision(revision))
	to, err := valueOf(rec)
	if err != nil || s.o.CommitRecord == nil {
		return s.commit(ctx, ops...)
	}
	if err = s.o.CommitRecord(ctx, name, to, ops); err == nil ||
		errors.Is(err, consensus.ErrConflict) {
		return err
	}
	return s.o.OnError(ctx, fmt.Errorf("commit record of a name: %w", err))
}

// refuseInTrial fails a request to publish while the cluster is a trial. Only a trial asks the
// leader, because it may just have taken over.
func (s *Service) refuseInTrial(ctx context.Context) error {
	if trial.Check(consensus.WithStale(ctx), s.o.Values) == nil {
		return nil
	}
	if err := trial.Check(ctx, s.o.Values); err != nil {
		return s.o.OnError(ctx, fmt.Errorf("publish a name: %w", err))
	}
	return nil
}

// Target returns the target of the cluster's record for a name, from this peer's applied state. The
// revision is 0 if there is no record.
func (s *Service) Target(ctx context.Context,
	name ipns.Name) (to path.Path, revision uint64, err error) {
	value, err := s.appliedValue(ctx, RecordKey(name))
	if err != nil || value.Data == nil {
		return nil, 0, err
	}
	to, err = valueOf(value.Data)
	if err != nil {
		return nil, 0, nil // it leads nowhere
	}
	return to, value.Revision, nil
}

// Latest returns the target and the sequence number of the latest record of a name, from this
// peer's applied state. The target is empty if there is no record.
func (s *Service) Latest(ctx context.Context,
	name ipns.Name) (to string, sequence uint64, _ error) {
	raw, _, err := s.latestRecord(ctx, name)
	if raw == nil {
		return "", 0, err
	}
	return targetOf(raw), sequenceOf(raw), nil
}

// latestRecord returns the record that the next one of a name must outrank, or nil, and the
// revision of the cluster's own record.
func (s *Service) latestRecord(ctx context.Context, name ipns.Name) ([]byte, uint64, error) {
	own, err := s.appliedValue(ctx, RecordKey(name))
	if err != nil {
		return nil, 0, err
	}
	released, err := s.appliedValue(ctx, storedPrefix+name.String()) // from when the key was absent
	if err != nil {
		return nil, 0, err
	}
	return latest(own.Data, released.Data), own.Revision, nil
}

// valueOf returns the target of a record.
func valueOf(raw []byte) (path.Path, error) {
	rec, err := ipns.UnmarshalRecord(raw)
	if err != nil {
		return nil, err
	}
	return rec.Value()
}

// commit makes all changes or none.
func (s *Service) commit(ctx context.Context, ops ...pinset.Op) error {
	done, err := s.o.Values.Commit(ctx, consensus.CommitOptions{Atomic: true}, ops...)
	if err != nil {
		return s.o.OnError(ctx, fmt.Errorf("commit record of a name: %w", err))
	}
	return done.Err()
}

// errOlder has the text of the DHT's error.
var errOlder = errors.New("can't replace a newer value with an older value")

// put stores a client's record. It replaces a record that the cluster has published, or is stored
// in the space for clients.
func (s *Service) put(ctx context.Context, name ipns.Name, rec []byte) error {
	_, ours, err := s.find(ctx, name)
	if err != nil {
		return err
	}
	if ours {
		return s.replace(ctx, publishedPrefix, name, rec)
	}
	return s.replace(ctx, storedPrefix, name, rec)
}

// replace stores a record under a key prefix. Like the DHT it refuses invalid records, and
// records older than the stored one.
func (s *Service) replace(ctx context.Context, prefix string, name ipns.Name, rec []byte) error {
	if err := s.validate(name, rec); err != nil {
		return err
	}
	for {
		old, err := s.appliedValue(ctx, prefix+name.String())
		if err != nil || bytes.Equal(old.Data, rec) {
			return err
		}
		if old.Data != nil && s.validate(name, old.Data) == nil {
			best, err := s.node.RecordValidator.Select(string(name.RoutingKey()), [][]byte{rec, old.Data})
			if err != nil {
				return err
			}
			if best != 0 {
				return errOlder
			}
		}
		if prefix == publishedPrefix {
			err = s.publish(ctx, name, rec, old.Revision)
		} else {
			err = s.set(ctx, old.Key, rec, old.Revision)
		}
		if !errors.Is(err, consensus.ErrConflict) {
			return err
		}
	}
}

// Published lists the names with a valid record of the cluster, from this peer's applied state.
func (s *Service) Published(ctx context.Context) ([]ipns.Name, error) {
	values, err := s.o.Values.Values(consensus.WithStale(ctx), publishedPrefix)
	if err != nil {
		return nil, fmt.Errorf("list names: %w", err)
	}
	var names []ipns.Name
	for _, value := range values {
		name, err := ipns.NameFromString(strings.TrimPrefix(value.Key, publishedPrefix))
		if err == nil && s.validate(name, value.Data) == nil {
			names = append(names, name)
		}
	}
	return names, nil
}
