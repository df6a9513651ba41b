package sites

import (
	"context"
	"slices"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/peer/shared/ipns"
	"github.com/underlay/underlay/peer/shared/keys"
)

// This file keeps the table of addresses in step with the names.

// addressesOf returns the labels and host names that lead to a name.
func addressesOf(n keys.Site) []string {
	if n.Plain || len(n.Versions) == 0 {
		return nil
	}
	all := slices.Concat(n.Hosts, n.Former, []string{n.Label})
	for _, v := range n.Versions {
		if v.Label != "" {
			all = append(all, v.Label)
		}
	}
	return unique(all)
}

func unique(texts []string) []string { return slices.Compact(slices.Sorted(slices.Values(texts))) }

// updateAddresses changes the table so that exactly the name's addresses lead to it.
func (s *Sites) updateAddresses(ctx context.Context, a *attempt) error {
	had, has := addressesOf(a.before.stored.Value), addressesOf(a.after)
	for _, address := range slices.Concat(had, has) {
		at, err := s.addresses.Get(ctx, address)
		if err != nil {
			return err
		}
		ours := at.Value.Name == a.after.IPNS
		switch {
		case ours && !slices.Contains(has, address):
			a.add(s.addresses.Delete(at))
		case ours, slices.Contains(had, address):
		case at.Revision != 0:
			return errTaken(address)
		default:
			if err := s.checkFree(ctx, a, address); err != nil {
				return err
			}
			at.Value = ipns.Address{Name: a.after.IPNS}
			a.add(s.addresses.Set(at))
		}
	}
	return nil
}

// checkFree refuses a new address that another account uses without a record: as the name of a key,
// or as a domain's www counterpart.
func (s *Sites) checkFree(ctx context.Context, a *attempt, address string) error {
	used := address
	if slices.Contains(a.after.Hosts, address) {
		used = domains.WWWCounterpart(address)
	}
	other, err := s.find(authz.AsOperator(ctx), used)
	if err != nil {
		return err
	}
	if other.IPNS == "" || other.IPNS == a.after.IPNS {
		return nil
	}
	if !other.allows(ctx, authz.Change) {
		return otherAccountError{errTaken(address)}
	}
	if used == address && other.exists() {
		return errTaken(address)
	}
	return nil
}
