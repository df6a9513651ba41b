package buckets

import (
	"context"
	"fmt"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// maxExtraPins is the number of pins by which the parts of uploads may exceed an account's
// max_pins. It equals S3's limit on the parts of one upload.
const maxExtraPins = 10_000

// InterimPins implements consensus.InterimFinder. A pin is interim if its account uses it only for
// parts of unfinished uploads.
func (s *Store) InterimPins(ctx context.Context, account string,
	ops []pinset.Op) (consensus.InterimPins, error) {
	found := consensus.InterimPins{Before: map[clusterapi.Cid]bool{}, After: map[clusterapi.Cid]bool{}}
	parts, err := s.partsOf(ctx, account)
	if err != nil || len(parts) == 0 {
		return found, err
	}
	partsBefore := countByCid(parts)
	changedClaims := make(map[clusterapi.Cid][]pinset.Claim)
	for _, op := range ops {
		if op.ChangesPin() {
			changedClaims[op.Pin.Cid] = op.Claims()
		} else if op.Kind == pinset.OpDelValue {
			delete(parts, op.Value.Key)
		}
	}
	partsAfter := countByCid(parts)
	for id := range partsBefore {
		claims, err := s.claimsIfCharged(ctx, id, account)
		if err != nil {
			return found, fmt.Errorf("read the pin of the part %s: %w", id, err)
		}
		if len(claims) == 0 {
			continue
		}
		if usesBy(account, claims) == partsBefore[id] {
			found.Before[id] = true
		}
		if changed, ok := changedClaims[id]; ok {
			claims = changed
		}
		if partsAfter[id] > 0 && usesBy(account, claims) == partsAfter[id] {
			found.After[id] = true
		}
	}
	return found, nil
}

// partsOf returns the CIDs of the parts in an account's buckets, by the keys of their records. It
// skips unreadable records, whose pins thus count like others.
func (s *Store) partsOf(ctx context.Context, account string) (map[string]clusterapi.Cid, error) {
	groups, err := s.o.State.Sums(space.Object + "/")
	if err != nil {
		return nil, err
	}
	parts := make(map[string]clusterapi.Cid)
	for group := range groups {
		id, hasParts := strings.CutSuffix(strings.TrimPrefix(group, space.Object+"/"), "/"+partRecords)
		if !hasParts {
			continue
		}
		name, _, _ := strings.Cut(id, "~")
		if b, err := s.Bucket(ctx, name); err != nil || b.ID != id || b.Account != account {
			continue
		}
		all, err := records.NewTable[Content](s.o.State, group).Readable(ctx,
			func(records.UnreadableRecord) {})
		if err != nil {
			return nil, fmt.Errorf("read the parts in bucket %s: %w", name, err)
		}
		for _, part := range all {
			if c, err := clusterapi.DecodeCid(part.Value.Cid); err == nil {
				parts[group+part.ID] = c
			}
		}
	}
	return parts, nil
}

func countByCid(parts map[string]clusterapi.Cid) map[clusterapi.Cid]int {
	counts := make(map[clusterapi.Cid]int)
	for _, id := range parts {
		counts[id]++
	}
	return counts
}

// claimsIfCharged returns the claims on a pin if the pin counts toward the account's quota, and
// otherwise nil.
func (s *Store) claimsIfCharged(ctx context.Context, id clusterapi.Cid,
	account string) ([]pinset.Claim, error) {
	charges, err := s.o.State.Charges(ctx, id)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(charges,
		func(c pinset.StoredCharge) bool { return c.Account == account }) {
		return nil, nil
	}
	entry, err := s.o.State.Local().Entry(ctx, id)
	return entry.Claims, err
}

// usesBy adds up the uses in those claims that belong to the account.
func usesBy(account string, claims []pinset.Claim) (uses int) {
	for _, claim := range claims {
		if authz.AccountOf(claim) == account {
			uses += records.Uses(claim.Pin)
		}
	}
	return uses
}
