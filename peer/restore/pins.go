package restore

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
)

// pinMerge merges the backup's pins with the cluster's pins, and queues the changes in batches.
// Without Request.Force it only adds pins.
type pinMerge struct {
	*job
	queue   func(commit) error
	current *stream[backup.Pin]
	batch   pinBatch
}

// pinBatch is one commit of pins.
type pinBatch struct {
	pins []backup.Pin
	// remove has the CIDs of the cluster's pins that are missing from the backup.
	remove []clusterapi.Cid
	// equal is the number of pins that are the same in the backup and in the cluster.
	equal       int
	removed     int // the number of pins that lose all claims
	planEntries []planEntry
}

func (j *job) mergePins(ctx context.Context, queue func(commit) error) *pinMerge {
	list := func(f func(backup.Pin) error) error {
		if !j.Force || j.Summary.Stock {
			return nil
		}
		return pins.EachSaved(ctx, j.State, f)
	}
	keyOf := func(p backup.Pin) string { return p.Cid.KeyString() }
	return &pinMerge{job: j, queue: queue, current: newStream(keyOf, list)}
}

// keepsClaimsOf reports whether the restore leaves an owner's current claims unchanged.
func (j *job) keepsClaimsOf(owner string) bool {
	switch {
	case j.pin != nil:
		return !slices.ContainsFunc(claimsOf(*j.pin),
			func(c backup.Claim) bool { return c.Owner == owner })
	case !j.Force && !j.Summary.Stock:
		return true
	case j.keepsResources():
		return authz.IsResource(owner)
	}
	return j.heldOwners[owner] || j.part != nil && !j.inPart(owner)
}

// keepsClaim implements pins.KeepClaimFunc: it reports whether the restore keeps a current claim.
// The restore may keep a record that a client writes meanwhile, so it must keep that record's claim
// too. If the record is removed after all, job.finish drops the claim.
func (j *job) keepsClaim(ctx context.Context, c pinset.Claim, revision uint64, saved bool) bool {
	if j.keepsClaimsOf(c.Owner) || saved {
		return j.keepsClaimsOf(c.Owner)
	}
	if kind := j.Pins.Resources.KindOf(c); kind.Counted && kind.ClaimPrefix != "" {
		if revision > j.startIndex {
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

// withClaimsOf returns p with only the claims of the selected owners, and the quota charges of
// those claims' accounts.
func withClaimsOf(p backup.Pin, selected func(owner string) bool) (_ backup.Pin, hasClaims bool) {
	p.Claims = slices.DeleteFunc(claimsOf(p), func(c backup.Claim) bool { return !selected(c.Owner) })
	p.Charges = slices.DeleteFunc(p.Charges, func(charge backup.Charge) bool {
		return !slices.ContainsFunc(p.Claims, func(c backup.Claim) bool {
			return c.Owner == charge.Account || c.Account == charge.Account
		})
	})
	return p, len(p.Claims) > 0
}

// inPart reports whether an owner's claims belong to the selected part, which must not be nil.
func (j *job) inPart(owner string) bool { return strings.HasPrefix(owner, j.part.ClaimPrefix) }

// savedHolders describes the holders of the pins that the restore should keep together.
func (j *job) savedHolders() (backup.Holders, error) {
	switch {
	case j.DryRun || j.pin != nil || j.Only.Missing:
		return nil, nil
	case j.part == nil:
		return j.Summary.Holders, nil
	}
	holders := make(backup.Holders)
	_, err := backup.Read(j.Open(), backup.Visitor{Verified: true, Pin: func(p backup.Pin) error {
		if _, selected := withClaimsOf(p, j.inPart); selected {
			holders.Add(p)
		}
		return nil
	}})
	return holders, err
}

// add merges the backup's next pin into the current batch.
func (m *pinMerge) add(saved backup.Pin) error {
	if m.part != nil {
		var selected bool
		saved, selected = withClaimsOf(saved, m.inPart)
		if !selected {
			return nil
		}
	}
	current, found, err := m.current.advance(saved.Cid.KeyString(), m.notInBackup)
	if err != nil {
		return err
	}
	// Skip an unchanged pin, because committing it would make all its holders check it again.
	if found && isEqual(current, saved) {
		m.batch.equal++
		return nil
	}
	if found && m.revertsClaim(current, saved) {
		m.batch.addToPlan(reverts, current)
	}
	m.batch.pins = append(m.batch.pins, saved)
	return m.flushIfFull()
}

// isEqual reports whether two pins have the same encoding in a backup file.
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
		return !authz.IsResource(now.Owner) && !j.keepsClaimsOf(now.Owner) &&
			!slices.ContainsFunc(claimsOf(saved), same)
	})
}

// notInBackup handles a pin of the cluster that is missing from the backup.
func (m *pinMerge) notInBackup(p backup.Pin) error {
	lost := slices.DeleteFunc(claimsOf(p), func(c backup.Claim) bool {
		return m.keepsClaimsOf(c.Owner)
	})
	if len(lost) == 0 {
		return nil
	}
	m.batch.remove = append(m.batch.remove, p.Cid)
	if len(lost) == len(p.Claims) {
		m.batch.removed++
	}
	// The plan lists a removed pin only if an account loses its claim. Resources such as buckets have
	// entries of their own in the plan.
	ofAccount := func(c backup.Claim) bool { return !authz.IsResource(c.Owner) }
	if slices.ContainsFunc(lost, ofAccount) {
		m.batch.addToPlan(removes, p)
	}
	return m.flushIfFull()
}

func (b *pinBatch) addToPlan(e effect, p backup.Pin) {
	b.planEntries = append(b.planEntries, planEntry{e, "pins", cmp.Or(p.Name, p.Cid.String())})
}

func (m *pinMerge) flushIfFull() error {
	if len(m.batch.pins)+len(m.batch.remove) < batchItems {
		return nil
	}
	return m.flush()
}

// end handles the cluster's pins that come after the last one of the backup.
func (m *pinMerge) end() error {
	// pins.EndOfKeys sorts after every CID, so this visits all remaining pins of the cluster.
	if _, _, err := m.current.advance(pins.EndOfKeys, m.notInBackup); err != nil {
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
	j.result.Pins += len(b.pins) + b.equal
	j.result.Removed += b.removed
	for _, m := range b.planEntries {
		j.plan.add(m)
	}
	return nil
}

// copyPin commits the single pin that Request.Only selects.
func (j *job) copyPin(ctx context.Context) error {
	current, err := j.currentPin(ctx)
	if err != nil {
		return err
	}
	b := pinBatch{pins: []backup.Pin{*j.pin}}
	if current.Defined() && j.revertsClaim(current, *j.pin) {
		b.addToPlan(reverts, current)
	}
	return j.commitPins(ctx, b)
}

// currentPin returns the cluster's current version of the pin that Request.Only selects, with its
// claims. If the CID is not pinned, the result's Defined method returns false.
func (j *job) currentPin(ctx context.Context) (backup.Pin, error) {
	entry, err := j.State.Local().Entry(ctx, j.pin.Cid)
	p := backup.Pin{Pin: entry.Pin}
	for _, c := range entry.Claims {
		p.Claims = append(p.Claims, backup.Claim{Owner: c.Owner, Pin: &c.Pin})
	}
	return p, err
}
