package ipns

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys/republisher"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/shared/keys"
)

// RepublishTask returns the leader task that republishes the cluster's records once per period.
// Period and lifetime are kubo's settings. Records expire without it.
func (s *Service) RepublishTask() leadertask.Task {
	return leadertask.Task{Name: "republish names", Limit: loops.Long, Every: s.period,
		First: min(s.period, republisher.InitialRebroadcastDelay),
		Do:    func(ctx context.Context) (bool, error) { return false, s.republish(ctx) }}
}

// republish republishes every record of the cluster.
func (s *Service) republish(ctx context.Context) error {
	if err := s.o.Values.Barrier(ctx); err != nil {
		return err
	}
	var errs []error
	keys, err := s.o.Keys.Readable(ctx, func(err error) { errs = append(errs, err) })
	if err != nil {
		return err
	}
	allKeysRead := len(errs) == 0
	for _, prefix := range []string{publishedPrefix, storedPrefix} {
		values, err := s.o.Values.Values(ctx, prefix)
		if err != nil {
			return fmt.Errorf("list names: %w", err)
		}
		for _, value := range values {
			if ctx.Err() != nil {
				return errors.Join(errs...)
			}
			name, err := ipns.NameFromString(strings.TrimPrefix(value.Key, prefix))
			switch {
			case err == nil && prefix == publishedPrefix && keys[name].Private != nil:
				err = s.renew(ctx, keys[name], value)
			case prefix == storedPrefix || allKeysRead: // otherwise its key may be unreadable
				err = s.release(ctx, value)
			}
			// On a conflict the record is newer, so nothing is left to do.
			if err != nil && !errors.Is(err, consensus.ErrConflict) {
				errs = append(errs, fmt.Errorf("republish %s: %w", value.Key, err))
			}
		}
	}
	return errors.Join(errs...)
}

// renew commits and publishes a record with the same value and sequence number and a later expiry.
func (s *Service) renew(ctx context.Context, key keys.Key, value pinset.Value) error {
	old, err := ipns.UnmarshalRecord(value.Data)
	if err != nil {
		return err
	}
	raw, err := s.extend(old, key.Private)
	if err != nil {
		return err
	}
	if err := s.set(ctx, value.Key, raw, value.Revision); err != nil {
		return err
	}
	if !s.hasExternalNodes(ctx) { // otherwise its delivery sends it
		s.send(ctx, key.Name, raw)
	}
	return nil
}

// release removes an expired record whose key the cluster does not have. Until it expires, the
// record moves to the space for clients, because others may have a newer one.
func (s *Service) release(ctx context.Context, value pinset.Value) error {
	name, ours := strings.CutPrefix(value.Key, publishedPrefix)
	gone := pinset.DelValueOp(value.Key).IfRevision(value.Revision)
	rec, err := ipns.UnmarshalRecord(value.Data)
	if err != nil {
		return s.commit(ctx, gone)
	}
	end, err := rec.Validity()
	switch {
	case err != nil || s.o.Now().After(end):
		return s.commit(ctx, gone)
	case ours:
		return s.commit(ctx, gone, pinset.SetValueOp(storedPrefix+name, value.Data))
	}
	return nil
}
