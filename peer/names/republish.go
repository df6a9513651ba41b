package names

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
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
	if err := n.records.values.Barrier(ctx); err != nil {
		return err
	}
	keys, err := n.keys.All(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, place := range []string{published, stored} {
		values, err := n.records.values.Values(ctx, place)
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

// renew commits and publishes a record with the same value and sequence number and a later end.
func (n *Names) renew(ctx context.Context, key crypto.PrivKey, value consensus.Value) error {
	old, err := ipns.UnmarshalRecord(value.Data)
	if err != nil {
		return err
	}
	rec, err := later(old, key, n.records.now().Add(n.lifetime))
	if err != nil {
		return err
	}
	raw, err := ipns.MarshalRecord(rec)
	if err != nil {
		return err
	}
	if err := n.records.set(ctx, value.Key, raw, value.Revision); err != nil {
		return err
	}
	return namesys.PublishIPNSRecord(ctx, n.network, key.GetPublic(), rec)
}

// later returns the same record with a later end.
func later(old *ipns.Record, key crypto.PrivKey, end time.Time) (*ipns.Record, error) {
	target, err := old.Value()
	if err != nil {
		return nil, err
	}
	sequence, err := old.Sequence()
	if err != nil {
		return nil, err
	}
	if was, err := old.Validity(); err == nil && was.After(end) {
		end = was
	}
	ttl, err := old.TTL()
	if err != nil {
		ttl = ipns.DefaultRecordTTL
	}
	return ipns.NewRecord(key, target, sequence, end, ttl)
}

// release removes an expired record without a key in the cluster. Before its end the record moves
// to the space for clients, because others may have a newer one.
func (n *Names) release(ctx context.Context, value consensus.Value) error {
	name, ours := strings.CutPrefix(value.Key, published)
	gone := consensus.DelValueOp(value.Key).IfRevision(value.Revision)
	rec, err := ipns.UnmarshalRecord(value.Data)
	if err != nil {
		return n.records.commit(ctx, gone)
	}
	end, err := rec.Validity()
	switch {
	case err != nil || n.records.now().After(end):
		return n.records.commit(ctx, gone)
	case ours:
		return n.records.commit(ctx, gone, consensus.SetValueOp(stored+name, value.Data))
	}
	return nil
}
