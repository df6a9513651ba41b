package ipns

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/libp2p/go-libp2p/core/crypto"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/restore"
	"github.com/underlay/underlay/peer/shared/keys"
)

// Other nodes keep the record with the highest sequence number. A restore therefore lowers none,
// and ends by signing a new record for each name. A trial keeps the numbers until it takes over,
// because anybody could fetch a record from its gateway and pass it on.

const (
	// signBatch is the number of records in one commit.
	signBatch = 128
	// announceWorkers is the number of restored or delivered records that are sent to the network at
	// once.
	announceWorkers = 8

	keptSequences = "sequence numbers of IPNS records"
)

// RecordKey returns the key of the value with the cluster's record for a name.
func RecordKey(name ipns.Name) string { return publishedPrefix + name.String() }

// restoreRun is the state of one restore of IPNS records.
type restoreRun struct {
	*Service
	taken  time.Time
	trial  bool
	report func(error)
	before map[ipns.Name]keys.Key // the keys before the restore
	saved  map[ipns.Name][]byte   // the records in the backup; nil for names missing from it
	fresh  map[ipns.Name][]byte   // the records to announce
}

// RestoreRules implements restore.RuleProvider.
func (s *Service) RestoreRules(ctx context.Context, from restore.Source) (restore.Rules, error) {
	before, err := s.o.Keys.Readable(ctx, func(error) {}) // a restore repairs damaged keys
	if err != nil {
		return restore.Rules{}, err
	}
	r := &restoreRun{Service: s, taken: from.Taken, trial: from.Trial, report: from.Report,
		before: before, saved: make(map[ipns.Name][]byte), fresh: make(map[ipns.Name][]byte)}
	return restore.Rules{Spaces: []string{space.IPNS, space.Record}, Decide: r.decide,
		Finish: r.finish}, nil
}

// decide keeps the latest record of a name until finish replaces it.
func (r *restoreRun) decide(ctx context.Context, c *restore.Change) error {
	prefix, id, _ := strings.Cut(c.Key, "/")
	name, err := ipns.NameFromString(id)
	if err != nil || c.IsConcurrentAdd() && r.before[name].Private == nil {
		// a new name stays as a whole
		return nil
	}
	ofClient, err := r.appliedValue(ctx, storedPrefix+id)
	if err != nil {
		return err
	}
	c.Set(latest(c.Saved.Data, c.Current.Data, ofClient.Data))
	newer := sequenceOf(c.Current.Data) > sequenceOf(c.Saved.Data)
	if newer || !c.Saved.Exists {
		c.NoteKept(keptSequences, id)
	}
	if prefix == space.Record {
		return nil
	}
	r.saved[name] = c.Saved.Data
	key := r.before[name].Private
	if key == nil || targetOf(c.Current.Data) == targetOf(c.Saved.Data) {
		return nil
	}
	c.NoteReverted("IPNS records", id)
	if c.Saved.Exists {
		return nil
	}
	// The name ends as if it was removed. That needs its key, which the restore may delete.
	raw, err := r.outrank(key, keys.EmptyFolder, nil, c.Result.Data)
	c.Set(raw)
	r.fresh[name] = raw
	return err
}

// Outrank signs a record for each of the cluster's names that wins over those of the original
// cluster, whose backup was taken at the given time. The caller ends the trial, and then calls
// announce.
func (s *Service) Outrank(ctx context.Context, taken time.Time) (announce func(), err error) {
	values, err := s.o.Values.Values(ctx, publishedPrefix)
	if err != nil {
		return nil, fmt.Errorf("list names: %w", err)
	}
	r := &restoreRun{Service: s, taken: taken, saved: make(map[ipns.Name][]byte),
		fresh:  make(map[ipns.Name][]byte),
		report: func(err error) { s.o.Logger.Warn("cannot publish a name", "error", err) }}
	for _, value := range values {
		if name, err := ipns.NameFromString(strings.TrimPrefix(value.Key, publishedPrefix)); err == nil {
			r.saved[name] = value.Data
		}
	}
	return r.announce, r.signAll(ctx)
}

func (r *restoreRun) finish(ctx context.Context) error {
	err := r.signAll(ctx)
	if err == nil {
		r.announce()
	}
	return err
}

func (r *restoreRun) announce() { r.background.Go(func() { r.announceAll(r.fresh) }) }

// signAll commits a new record for each restored name whose key the cluster has.
func (r *restoreRun) signAll(ctx context.Context) error {
	if len(r.saved) == 0 {
		return nil
	}
	all, err := r.o.Keys.Readable(ctx, r.report)
	if err != nil {
		return fmt.Errorf("publish the restored names: %w", err)
	}
	for names := range slices.Chunk(slices.Collect(maps.Keys(r.saved)), signBatch) {
		_, err := r.o.Values.Transact(ctx, func(ctx context.Context) (ops []pinset.Op, _ error) {
			for _, name := range names {
				if all[name].Private == nil {
					continue
				}
				op, err := r.republishOp(ctx, all[name])
				if err != nil {
					return nil, fmt.Errorf("%s: %w", name, err)
				}
				ops = append(ops, op)
			}
			return ops, nil
		}, consensus.CommitOptions{})
		if err != nil {
			return fmt.Errorf("publish the restored names: %w", err)
		}
	}
	return nil
}

// republishOp returns the operation that makes the record of a key lead to the restored content.
func (r *restoreRun) republishOp(ctx context.Context, key keys.Key) (pinset.Op, error) {
	now, err := r.appliedValue(ctx, RecordKey(key.Name))
	if err != nil {
		return pinset.Op{}, err
	}
	site, err := keys.Sites(r.o.Values).Get(ctx, key.Name.String())
	if err != nil && site.Revision == 0 { // the record of an unreadable name is as in the backup
		return pinset.Op{}, err
	}
	to := targetOf(r.saved[key.Name])
	if len(site.Value.Versions) > 0 && (!site.Value.Plain || site.Value.Gone != nil) {
		to = site.Value.Target()
	}
	raw, err := r.outrank(key.Private, to, r.saved[key.Name], now.Data)
	r.fresh[key.Name] = raw
	return pinset.SetValueOp(now.Key, raw).IfRevision(now.Revision), err
}

// outrank signs a record that wins over the saved and the current one, and lasts as long.
//
// It must also win over the records of a lost cluster, whose numbers are unknown. No name changes
// once per microsecond, so the saved number rises by the microseconds since the backup. The lost
// cluster may itself have been restored, so the number is at least the microseconds since 1970.
func (r *restoreRun) outrank(key crypto.PrivKey, target string, saved, now []byte) ([]byte, error) {
	to, err := path.NewPath(target)
	if err != nil {
		return nil, err
	}
	at := r.o.Now()
	sequence := max(uint64(at.UnixMicro()), addSequence(sequenceOf(now), 1),
		addSequence(sequenceOf(saved), uint64(max(1, at.Sub(r.taken).Microseconds()))))
	if r.trial {
		sequence = max(sequenceOf(now), sequenceOf(saved))
	}
	end, ttl := at.Add(r.lifetime), siteTTL
	for _, raw := range [][]byte{now, saved} {
		rec, err := ipns.UnmarshalRecord(raw)
		if err != nil {
			continue
		}
		if was, err := rec.Validity(); err == nil && was.After(end) {
			end = was
		}
		if was, err := rec.TTL(); err == nil {
			ttl = was
		}
	}
	return sign(key, to, sequence, end, ttl)
}

// addSequence adds two sequence numbers. It returns the first one if the sum overflows.
func addSequence(a, b uint64) uint64 { return max(a, a+b) }

// announceAll is Announce for many records. It returns when they are sent.
func (s *Service) announceAll(records map[ipns.Name][]byte) {
	var g errgroup.Group
	g.SetLimit(announceWorkers)
	for name, raw := range records {
		g.Go(func() error {
			if s.ctx.Err() == nil {
				s.send(s.ctx, name, raw)
			}
			return nil
		})
	}
	_ = g.Wait() // none fails
}

// latest returns the last of the readable records with the highest sequence number. If none is
// readable, it returns the first that has data.
func latest(records ...[]byte) (best []byte) {
	for _, raw := range records {
		_, err := ipns.UnmarshalRecord(raw)
		if best == nil || err == nil && sequenceOf(raw) >= sequenceOf(best) {
			best = raw
		}
	}
	return best
}

// sequenceOf returns the sequence number of a record, or 0 if there is no readable one.
func sequenceOf(raw []byte) uint64 {
	rec, err := ipns.UnmarshalRecord(raw)
	if err != nil {
		return 0
	}
	sequence, _ := rec.Sequence() // 0 after an error
	return sequence
}

// targetOf returns the target of a record. Without a readable one, a name leads nowhere.
func targetOf(raw []byte) string {
	to, err := valueOf(raw)
	if err != nil {
		return keys.EmptyFolder
	}
	return to.String()
}
