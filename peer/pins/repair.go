package pins

import (
	"context"
	"fmt"
	"hash/maphash"
	"maps"
	"net/http"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/httperr"
)

const (
	// repairBatch is the number of claims that one log entry repairs.
	repairBatch = 64
	// repairRounds bounds the retries for claims that change during a repair.
	repairRounds = 5
	// repairPartitions is the number of partitions. Each has one checksum, which shows whether its
	// claims match the resources' records.
	repairPartitions = 1 << 16
	// repairTallies bounds the claims and roots that a repair keeps in memory.
	repairTallies = 200_000
)

// claimID identifies a claim.
type claimID struct {
	owner string
	cid   clusterapi.Cid
}

// tally compares a counted claim with the records of its resource.
type tally struct {
	uses     int    // the claim's use count; 0 if there is no claim
	revision uint64 // the pin's revision, if there is a claim
	roots    int    // the number of references to the CID in the resource's records
	root     Root   // any one reference to the CID from the resource's records
}

// RepairOptions are the options of Pinset.Repair.
type RepairOptions struct {
	// HasQuota reports whether an account has a quota.
	HasQuota func(ctx context.Context, account string) (bool, error)
	// Prefix selects the claims to repair by a prefix of their owner's name. If empty, it selects
	// all.
	Prefix string
	// Drops selects the owners whose claims are deleted, instead of becoming ordinary pins, when no
	// record refers to them. It may be nil.
	Drops func(owner string) bool
	// Unreadable is called with the error of each unreadable record of a RootsByOwner, maybe
	// repeatedly. It may be nil.
	Unreadable func(error)
}

// RootsByOwner is a Resource that can list the roots of single owners. If some of its records are
// unreadable, Repair continues, and leaves the claims of the affected owners unchanged.
type RootsByOwner interface {
	// RootsOf is Roots for the owners that begin with prefix. It continues after an unreadable record,
	// and calls unreadable with the prefix of the owners that the record may belong to.
	RootsOf(ctx context.Context, prefix string, f func(Root),
		unreadable func(prefix string, err error)) error
}

// repair is the state of one call of Pinset.Repair.
type repair struct {
	RepairOptions
	state     *consensus.Consensus
	allocator *Allocator
	resources *Registry
	seed      maphash.Seed
	limited   map[string]bool // caches the results of HasQuota, by account
	// unreadableOwners has the prefixes of the owners whose records are unreadable.
	unreadableOwners map[string]bool
}

// Repair makes the counted claims match the records of their resources, for example after a
// restore. It re-creates the missing claims on content that records refer to. A claim without a
// record becomes an ordinary pin of its account, so that its content is kept and can be unpinned.
//
// It compares checksums first, and looks at single claims only in the partitions that differ.
// Writes may run meanwhile. A write changes a record and its claim together, so Repair skips and
// rechecks a claim that has changed since it was compared with the records.
func (p *Pinset) Repair(ctx context.Context, how RepairOptions) error {
	ctx = withoutQuota(ctx)
	r := repair{RepairOptions: how, state: p.o.Consensus, allocator: p.Allocator,
		resources: p.Resources, seed: maphash.MakeSeed(), limited: make(map[string]bool),
		unreadableOwners: make(map[string]bool)}
	sums, sizes := make([]uint64, repairPartitions), make([]int, repairPartitions)
	add := func(id claimID, uses int) {
		i := r.partitionOf(id.cid)
		sums[i] += uint64(uses) * maphash.Comparable(r.seed, id)
		sizes[i]++
	}
	err := r.eachUse(ctx, func(id claimID, uses int, _ uint64) { add(id, uses) },
		func(root Root) { add(claimID{root.Owner, root.Cid}, -1) })
	if err != nil {
		return err
	}
	group, size := make(map[int]bool), 0
	for i, sum := range sums {
		if sum != 0 {
			group[i] = true
			size += sizes[i]
		}
		if size >= repairTallies || i == len(sums)-1 && size > 0 {
			if err := r.repairPartitions(ctx, group); err != nil {
				return err
			}
			clear(group)
			size = 0
		}
	}
	return nil
}

func (r repair) partitionOf(c clusterapi.Cid) int {
	return int(maphash.String(r.seed, c.KeyString()) % repairPartitions)
}

// repairPartitions repairs the claims whose CIDs hash to the given partitions.
func (r repair) repairPartitions(ctx context.Context, partitions map[int]bool) error {
	selected := func(id claimID) bool { return partitions[r.partitionOf(id.cid)] }
	var suspects map[claimID]bool
	for range repairRounds {
		tallies, err := r.compareClaims(ctx, selected)
		if err != nil {
			return err
		}
		maps.DeleteFunc(tallies, func(id claimID, t tally) bool {
			return t.uses == t.roots || r.isUnreadable(id.owner)
		})
		if suspects, err = r.repairAll(ctx, tallies); err != nil || len(suspects) == 0 {
			return err
		}
		selected = func(id claimID) bool { return suspects[id] }
	}
	return httperr.With(http.StatusConflict, fmt.Errorf(
		"cannot check %d pins, because their resources keep changing; pause the writes", len(suspects)))
}

// compareClaims returns the tallies of the selected claims.
func (r repair) compareClaims(ctx context.Context,
	selected func(claimID) bool) (map[claimID]tally, error) {
	tallies := make(map[claimID]tally)
	err := r.eachUse(ctx, func(id claimID, uses int, revision uint64) {
		if selected(id) {
			tallies[id] = tally{uses: uses, revision: revision}
		}
	}, func(root Root) {
		if id := (claimID{root.Owner, root.Cid}); selected(id) {
			t := tallies[id]
			t.roots++
			t.root = root
			tallies[id] = t
		}
	})
	return tallies, err
}

// eachUse visits the counted claims whose owners begin with RepairOptions.Prefix, and then the
// roots of their resources.
func (r repair) eachUse(ctx context.Context, claim func(id claimID, uses int, revision uint64),
	root func(Root)) error {
	err := EachEntry(ctx, r.state, func(e pinset.Entry) error {
		for _, c := range e.Claims {
			kind := r.resources.KindOf(c)
			if kind.Counted && kind.ClaimPrefix != "" && strings.HasPrefix(c.Owner, r.Prefix) {
				claim(claimID{c.Owner, e.Cid}, records.Uses(c.Pin), e.Revision)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, resource := range r.resources.registered {
		kind := resource.Kind()
		if !kind.Counted || r.Prefix != "" && !strings.HasPrefix(r.Prefix, kind.ClaimPrefix) {
			continue
		}
		if err := r.eachRoot(authz.AsOperator(ctx), resource, root); err != nil {
			return fmt.Errorf("list the content of the %s: %w", kind.Name, err)
		}
	}
	return nil
}

// eachRoot lists those roots of a resource whose owners begin with RepairOptions.Prefix.
func (r repair) eachRoot(ctx context.Context, resource Resource, f func(Root)) error {
	if byOwner, ok := resource.(RootsByOwner); ok {
		return byOwner.RootsOf(ctx, r.Prefix, f, func(prefix string, err error) {
			if r.unreadableOwners[prefix] = true; r.Unreadable != nil {
				r.Unreadable(err)
			}
		})
	}
	return resource.Roots(ctx, func(found Root) error {
		if strings.HasPrefix(found.Owner, r.Prefix) {
			f(found)
		}
		return nil
	})
}

func (r repair) isUnreadable(owner string) bool {
	for prefix := range r.unreadableOwners {
		if strings.HasPrefix(owner, prefix) {
			return true
		}
	}
	return false
}

// repairAll repairs claims, and returns those that have changed since their tally.
func (r repair) repairAll(ctx context.Context,
	tallies map[claimID]tally) (changed map[claimID]bool, err error) {
	byCid := make(map[clusterapi.Cid]map[string]tally)
	for id, t := range tallies {
		if byCid[id.cid] == nil {
			byCid[id.cid] = make(map[string]tally)
		}
		byCid[id.cid][id.owner] = t
	}
	changed = make(map[claimID]bool)
	for batch := range slices.Chunk(slices.Collect(maps.Keys(byCid)), repairBatch) {
		_, err := r.state.Transact(ctx, func(ctx context.Context) (ops []pinset.Op, _ error) {
			for _, c := range batch {
				more, err := r.repairOps(ctx, c, byCid[c], changed)
				if err != nil {
					return nil, fmt.Errorf("repair the pin of %s: %w", c, err)
				}
				ops = append(ops, more...)
			}
			return ops, nil
		}, consensus.CommitOptions{})
		if err != nil {
			return nil, err
		}
	}
	return changed, nil
}

// repairOps returns the operations that repair the claims of some owners on a CID. A claim that has
// changed since its tally is skipped, and added to the argument changed.
func (r repair) repairOps(ctx context.Context, c clusterapi.Cid, byOwner map[string]tally,
	changed map[claimID]bool) ([]pinset.Op, error) {
	entry, err := r.state.Local().Entry(ctx, c)
	if err != nil {
		return nil, err
	}
	charges, err := r.state.Charges(ctx, c)
	if err != nil {
		return nil, err
	}
	repaired := false
	for owner, t := range byOwner {
		if records.Uses(entry.PinOf(owner)) != t.uses || t.uses > 0 && entry.Revision != t.revision {
			changed[claimID{owner, c}] = true
			continue
		}
		repaired = true
		if t.roots == 0 && (r.Drops == nil || !r.Drops(owner)) {
			entry, err = r.asAccountPin(ctx, entry, owner, charges)
			if err != nil {
				return nil, err
			}
			continue
		}
		payer := consensus.CommitOptions{Payer: &authz.Owner{Name: t.root.Account}}
		change := useChange{name: t.root.Name, delta: t.roots - t.uses}
		entry, err = r.allocator.addUses(ctx, Write{options: payer, restoring: true}, entry, owner,
			change)
		if err != nil {
			return nil, err
		}
		if charges, err = r.chargeRepaired(ctx, entry.Pin, t.root.Account, charges); err != nil {
			return nil, err
		}
	}
	if !repaired {
		return nil, nil
	}
	// Drop the charges of accounts that have no claim left.
	charges = slices.DeleteFunc(charges, func(charge pinset.StoredCharge) bool {
		return !slices.ContainsFunc(entry.Claims,
			func(c pinset.Claim) bool { return authz.AccountOf(c) == charge.Account })
	})
	return entry.OpsWithCharges(charges), nil
}

// asAccountPin replaces the claim of a resource with a claim of the account that owns the resource.
func (r repair) asAccountPin(ctx context.Context, e pinset.Entry, owner string,
	charges []pinset.StoredCharge) (pinset.Entry, error) {
	ofResource := func(c pinset.Claim) bool { return c.Owner == owner }
	old := e.Claims[slices.IndexFunc(e.Claims, ofResource)]
	old.Pin.Metadata = nil // the metadata has the use count, which an account's claim never has
	account := authz.AccountOf(old)
	claim := pinset.Claim{Owner: account, Pin: e.PinOf(account), Copies: e.ClaimOf(account).Copies}
	claim, err := r.allocator.mergedClaim(ctx, claim, old)
	if err != nil {
		return e, err
	}
	if isCharged(charges, claim.Owner) {
		claim.Account = claim.Owner
	}
	return e.With(claim).Without(ofResource), nil
}

// chargeRepaired adds an account to the charges of a pin, if the account has a quota. The charge
// may exceed that quota.
func (r repair) chargeRepaired(ctx context.Context, pin clusterapi.Pin, account string,
	charges []pinset.StoredCharge) ([]pinset.StoredCharge, error) {
	if account == "" || isCharged(charges, account) {
		return charges, nil
	}
	if _, known := r.limited[account]; !known {
		limited, err := r.HasQuota(ctx, account)
		if err != nil {
			return nil, err
		}
		r.limited[account] = limited
	}
	if !r.limited[account] {
		return charges, nil
	}
	bytes := r.allocator.sizeOnAnyHolder(ctx, pin)
	return append(charges, pinset.StoredCharge{Account: account, Bytes: bytes}), nil
}
