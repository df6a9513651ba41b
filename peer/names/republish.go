package names

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys/republisher"
	"github.com/libp2p/go-libp2p/core/crypto"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
)

// schedule reads the republish period and the lifetime of records. Kubo has validated them when the
// node started.
func schedule(conf *kuboconfig.Config) (period, lifetime time.Duration, err error) {
	period, lifetime = republisher.DefaultRebroadcastInterval, republisher.DefaultRecordLifetime
	for _, setting := range []struct {
		name, value string
		to          *time.Duration
	}{
		{"Ipns.RepublishPeriod", conf.Ipns.RepublishPeriod, &period},
		{"Ipns.RecordLifetime", conf.Ipns.RecordLifetime, &lifetime},
	} {
		if setting.value == "" {
			continue
		}
		d, err := time.ParseDuration(setting.value)
		if err != nil {
			return 0, 0, fmt.Errorf("read %s: %w", setting.name, err)
		}
		if d > 0 {
			*setting.to = d
		}
	}
	return period, lifetime, nil
}

// Republishing returns the duty that republishes the cluster's records once in every period. Period
// and lifetime are kubo's settings. Records expire without it.
func (n *Names) Republishing() duty.Duty {
	return duty.Duty{Name: "republish names", Every: n.period,
		First: min(n.period, republisher.InitialRebroadcastDelay),
		Do:    func(ctx context.Context) (bool, error) { return false, n.republish(ctx) }}
}

// republish republishes every record of the cluster.
func (n *Names) republish(ctx context.Context) error {
	if err := n.o.Values.Barrier(ctx); err != nil {
		return err
	}
	keys, err := n.o.Keys.All(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, place := range []string{published, stored} {
		values, err := n.o.Values.Values(ctx, place)
		if err != nil {
			return fmt.Errorf("list names: %w", err)
		}
		for _, value := range values {
			if ctx.Err() != nil {
				return errors.Join(errs...)
			}
			name, err := ipns.NameFromString(strings.TrimPrefix(value.Key, place))
			if key := keys[name].Private; err == nil && key != nil && place == published {
				err = n.renew(ctx, key, value)
			} else {
				err = n.release(ctx, value)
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
func (n *Names) renew(ctx context.Context, key crypto.PrivKey, value consensus.Value) error {
	old, err := ipns.UnmarshalRecord(value.Data)
	if err != nil {
		return err
	}
	raw, announce, err := n.extend(old, key)
	if err != nil {
		return err
	}
	if err := n.set(ctx, value.Key, raw, value.Revision); err != nil {
		return err
	}
	return announce(ctx)
}

// extend is sign for a copy of a record that expires no earlier than one lifetime from now.
func (n *Names) extend(old *ipns.Record, key crypto.PrivKey) (raw []byte,
	announce func(context.Context) error, err error) {
	target, badTarget := old.Value()
	sequence, err := old.Sequence()
	if err = cmp.Or(badTarget, err); err != nil {
		return nil, nil, err
	}
	end := n.o.Now().Add(n.lifetime)
	if was, err := old.Validity(); err == nil && was.After(end) {
		end = was
	}
	ttl, err := old.TTL()
	if err != nil {
		ttl = ipns.DefaultRecordTTL
	}
	return n.sign(key, target, sequence, end, ttl)
}

// release removes an expired record without a key in the cluster. Until it expires, the record
// moves to the space for clients, because others may have a newer one.
func (n *Names) release(ctx context.Context, value consensus.Value) error {
	name, ours := strings.CutPrefix(value.Key, published)
	gone := consensus.DelValueOp(value.Key).IfRevision(value.Revision)
	rec, err := ipns.UnmarshalRecord(value.Data)
	if err != nil {
		return n.commit(ctx, gone)
	}
	end, err := rec.Validity()
	switch {
	case err != nil || n.o.Now().After(end):
		return n.commit(ctx, gone)
	case ours:
		return n.commit(ctx, gone, consensus.SetValueOp(stored+name, value.Data))
	}
	return nil
}
