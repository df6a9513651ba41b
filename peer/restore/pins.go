package restore

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/backup"
)

// pinMerge merges the pins of the file with those of the cluster, and batches them. Without force
// it only adds.
type pinMerge struct {
	*job
	queue   func(commit) error
	current *stream[backup.Pin]
	batch   pinBatch
}

// pinBatch is one commit of pins.
type pinBatch struct {
	pins     []backup.Pin
	remove   []api.Cid // pins that the backup lacks
	equal    int       // pins that need no change
	removed  int       // the number of pins that lose all claims
	mentions []mention
}

func (j *job) mergePins(ctx context.Context, queue func(commit) error) *pinMerge {
	list := func(f func(backup.Pin) error) error {
		if !j.Force || j.Summary.Stock {
			return nil
		}
		return j.Pins.EachSaved(ctx, f)
	}
	keyOf := func(p backup.Pin) string { return p.Cid.KeyString() }
	return &pinMerge{job: j, queue: queue, current: newStream(keyOf, list)}
}

// stays reports whether the current claims of an owner are left as they are.
func (j *job) stays(owner string) bool {
	switch {
	case j.pin != nil:
		return !slices.ContainsFunc(claimsOf(*j.pin),
			func(c backup.Claim) bool { return c.Owner == owner })
	case !j.Force && !j.Summary.Stock:
		return true
	case j.keepsResources():
		return consensus.IsResource(owner)
	}
	return j.held[owner] || j.part != nil && !strings.HasPrefix(owner, j.part.Claims)
}

// keepsClaim implements pins.Stays. A record that a client writes during the restore may stay, so
// its claim must stay too. The final repair drops counted claims without a record.
func (j *job) keepsClaim(ctx context.Context, c pinset.Claim, revision uint64, saved bool) bool {
	if j.stays(c.Owner) || saved {
		return j.stays(c.Owner)
	}
	if kind := j.Pins.KindOf(c); kind.Counted && kind.ClaimPrefix != "" {
		if revision > j.began {
			j.inUse[c.Owner] = true
		}
		return j.inUse[c.Owner]
	}
	needs := func(r Rules) bool { return r.Needs != nil && r.Needs(ctx, c) }
	return slices.ContainsFunc(j.rules, needs)
}

// claimsOf returns the claims of a pin, each with its options. A pin of a release before 0.3 has
// one claim, the operator's.
func claimsOf(p backup.Pin) []backup.Claim {
	claims := slices.Clone(p.Claims)
	if claims == nil {
		claims = []backup.Claim{{}}
	}
	for i := range claims {
		claims[i].Pin = cmp.Or(claims[i].Pin, &p.Pin)
	}
	return claims
}

// withClaimsOf returns a pin with only the selected owners' claims, and their accounts' charges.
func withClaimsOf(p backup.Pin, selected func(owner string) bool) (_ backup.Pin, hasClaims bool) {
	p.Claims = slices.DeleteFunc(claimsOf(p), func(c backup.Claim) bool { return !selected(c.Owner) })
	p.Counted = slices.DeleteFunc(p.Counted, func(charge backup.Counted) bool {
		return !slices.ContainsFunc(p.Claims, func(c backup.Claim) bool {
			return c.Owner == charge.Account || c.Account == charge.Account
		})
	})
	return p, len(p.Claims) > 0
}

// add takes the next pin of the file.
func (m *pinMerge) add(saved backup.Pin) error {
	if m.part != nil {
		var selected bool
		saved, selected = withClaimsOf(saved,
			func(owner string) bool { return strings.HasPrefix(owner, m.part.Claims) })
		if !selected {
			return nil
		}
	}
	current, found, err := m.current.advance(saved.Cid.KeyString(), m.lacking)
	if err != nil {
		return err
	}
	if found && isEqual(current, saved) { // a commit would make all its holders check it again
		m.batch.equal++
		return nil
	}
	if found && m.revertsClaim(current, saved) {
		m.batch.mention(reverts, current)
	}
	m.batch.pins = append(m.batch.pins, saved)
	return m.flushIfFull()
}

// isEqual reports whether two pins have the same line in a backup.
func isEqual(a, b backup.Pin) bool {
	first, errFirst := json.Marshal(a)
	second, errSecond := json.Marshal(b)
	return errFirst == nil && errSecond == nil && bytes.Equal(first, second)
}

// revertsClaim reports whether restoring a saved pin removes or changes the claim of an account.
func (j *job) revertsClaim(current, saved backup.Pin) bool {
	return saved.Claims != nil && slices.ContainsFunc(claimsOf(current), func(now backup.Claim) bool {
		same := func(c backup.Claim) bool {
			return c.Owner == now.Owner && c.Pin.PinOptions.Equals(now.Pin.PinOptions)
		}
		return !consensus.IsResource(now.Owner) && !j.stays(now.Owner) &&
			!slices.ContainsFunc(claimsOf(saved), same)
	})
}

// lacking handles a pin that the cluster has and the backup lacks.
func (m *pinMerge) lacking(p backup.Pin) error {
	lost := slices.DeleteFunc(claimsOf(p), func(c backup.Claim) bool { return m.stays(c.Owner) })
	if len(lost) == 0 {
		return nil
	}
	m.batch.remove = append(m.batch.remove, p.Cid)
	if len(lost) == len(p.Claims) {
		m.batch.removed++
	}
	// The plan names the records of resources, so it leaves out their pins.
	ofAccount := func(c backup.Claim) bool { return !consensus.IsResource(c.Owner) }
	if slices.ContainsFunc(lost, ofAccount) {
		m.batch.mention(removes, p)
	}
	return m.flushIfFull()
}

func (b *pinBatch) mention(e effect, p backup.Pin) {
	b.mentions = append(b.mentions, mention{e, "pins", cmp.Or(p.Name, p.Cid.String())})
}

func (m *pinMerge) flushIfFull() error {
	if len(m.batch.pins)+len(m.batch.remove) < batchItems {
		return nil
	}
	return m.flush()
}

// end handles the cluster's pins that come after the last one of the backup.
func (m *pinMerge) end() error {
	// It is greater than any CID.
	if _, _, err := m.current.advance(endOfKeys, m.lacking); err != nil {
		return err
	}
	return m.flush()
}

func (m *pinMerge) flush() error {
	batch := m.batch
	m.batch = pinBatch{}
	return m.queue(func(ctx context.Context) error { return m.commitPins(ctx, batch) })
}

func (j *job) commitPins(ctx context.Context, b pinBatch) error {
	if !j.DryRun {
		if err := j.pinBatches.Commit(ctx, b.pins, b.remove, j.keepsClaim); err != nil {
			return err
		}
	}
	j.done.Pins += len(b.pins) + b.equal
	j.done.Removed += b.removed
	for _, m := range b.mentions {
		j.plan.add(m)
	}
	return nil
}

// copyPin commits the pin of Only.Pin.
func (j *job) copyPin(ctx context.Context) error {
	current, err := j.currentPin(ctx)
	if err != nil {
		return err
	}
	b := pinBatch{pins: []backup.Pin{*j.pin}}
	if current.Defined() && j.revertsClaim(current, *j.pin) {
		b.mention(reverts, current)
	}
	return j.commitPins(ctx, b)
}

// currentPin returns the cluster's pin of Only.Pin with its claims. It is undefined if there is
// none.
func (j *job) currentPin(ctx context.Context) (backup.Pin, error) {
	entry, err := j.State.Local().Entry(ctx, j.pin.Cid)
	p := backup.Pin{Pin: entry.Pin}
	for _, c := range entry.Claims {
		p.Claims = append(p.Claims, backup.Claim{Owner: c.Owner, Pin: &c.Pin})
	}
	return p, err
}
