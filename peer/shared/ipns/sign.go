package ipns

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/peer/shared/keys"
)

const (
	// siteTTL is how long others may cache a name that people publish. Peers of the cluster see a
	// change immediately.
	siteTTL = time.Minute
	// announceTimeout bounds the time to send a record to the network.
	announceTimeout = time.Minute
)

// PublishOp returns the operation that publishes a path under a key. After the commit, the caller
// passes the operation's data to Announce. A trial refuses requests, but its background work goes
// on and changes names only inside the cluster.
func (s *Service) PublishOp(ctx context.Context, key keys.Key, to path.Path) (pinset.Op, error) {
	if authz.ActionOf(ctx) != nil {
		if err := s.refuseInTrial(ctx); err != nil {
			return pinset.Op{}, err
		}
	}
	last, revision, err := s.latestRecord(ctx, key.Name)
	if err != nil {
		return pinset.Op{}, err
	}
	sequence := uint64(0)
	if last != nil {
		sequence = sequenceOf(last) + 1
	}
	raw, err := sign(key.Private, to, sequence, s.o.Now().Add(s.lifetime), siteTTL)
	return pinset.SetValueOp(RecordKey(key.Name), raw).IfRevision(revision), err
}

// Adopt publishes and announces the record of another node, with its sequence number and a new
// expiry. known reports that the cluster has this version or a later one. A dry run changes
// nothing.
func (s *Service) Adopt(ctx context.Context, name ipns.Name, key crypto.PrivKey, old *ipns.Record,
	dry bool) (known bool, err error) {
	raw, err := s.extend(old, key)
	if err != nil {
		return false, err
	}
	here, err := s.appliedValue(ctx, RecordKey(name))
	if err != nil {
		return false, err
	}
	if ours, err := ipns.UnmarshalRecord(here.Data); err == nil {
		theirs, _ := old.Sequence() // extend has read it
		if sequence, err := ours.Sequence(); err != nil || sequence >= theirs {
			return true, err
		}
	}
	if dry {
		return false, nil
	}
	if err = s.replace(ctx, publishedPrefix, name, raw); err == nil {
		s.Announce(name, raw)
	}
	return false, err
}

// extend signs a copy of a record, valid for at least one lifetime from now.
func (s *Service) extend(old *ipns.Record, key crypto.PrivKey) ([]byte, error) {
	target, badTarget := old.Value()
	sequence, err := old.Sequence()
	if err = cmp.Or(badTarget, err); err != nil {
		return nil, err
	}
	end := s.o.Now().Add(s.lifetime)
	if was, err := old.Validity(); err == nil && was.After(end) {
		end = was
	}
	ttl, err := old.TTL()
	if err != nil {
		ttl = ipns.DefaultRecordTTL
	}
	return sign(key, target, sequence, end, ttl)
}

// sign returns a new record.
func sign(key crypto.PrivKey, to path.Path, sequence uint64, end time.Time,
	ttl time.Duration) (raw []byte, err error) {
	rec, err := ipns.NewRecord(key, to, sequence, end, ttl)
	if err == nil {
		raw, err = ipns.MarshalRecord(rec)
	}
	if err != nil {
		return nil, fmt.Errorf("make the record of a name: %w", err)
	}
	return raw, nil
}

// Announce sends a committed record to the IPFS network once, in the background. The leader
// retries, see DeliveryTask.
func (s *Service) Announce(name ipns.Name, raw []byte) {
	s.background.Go(func() { s.send(s.ctx, name, raw) })
}

// send gives a record to all of the node's routers. They do not report whether it has arrived. A
// trial sends nothing.
func (s *Service) send(ctx context.Context, name ipns.Name, raw []byte) {
	if trial.Check(consensus.WithStale(ctx), s.o.Values) != nil {
		return
	}
	limited, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	var key crypto.PubKey
	rec, err := ipns.UnmarshalRecord(raw)
	if err == nil {
		key, err = ipns.ExtractPublicKey(rec, name)
	}
	if err == nil {
		err = namesys.PublishIPNSRecord(limited, s.o.Node.Routing, key, rec)
	}
	if err != nil && ctx.Err() == nil {
		s.o.Logger.Debug("could not announce a name", "name", name, "error", err)
	}
}
