package holdings

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/internal/pinstatus"
)

const (
	// standingsTimeout is how long a member may take to answer. A slower one counts as away.
	standingsTimeout = 2 * time.Second
	// standingsPage is the number of CIDs in one question.
	standingsPage = 4096
)

// Standings returns for each CID the status of its pin on the members that should hold it. need is
// how many holders make a pin safe. Members that fail or take more than two seconds count as away.
func (h *Holdings) Standings(ctx context.Context, cids []api.Cid,
	need int) ([]pinstatus.Standing, error) {
	found := make([]pinstatus.Standing, 0, len(cids))
	for page := range slices.Chunk(cids, standingsPage) {
		standings := make([]pinstatus.Standing, len(page))
		if err := h.standings(ctx, page, need, standings); err != nil {
			return nil, err
		}
		found = append(found, standings...)
	}
	return found, nil
}

func (h *Holdings) standings(ctx context.Context, cids []api.Cid, need int,
	found []pinstatus.Standing) error {
	timely, cancel := context.WithTimeout(ctx, standingsTimeout)
	defer cancel()
	return h.surveyOf(timely, cids, func(n int, accounts []*account) error {
		pin, err := h.o.Pinset.Local().Get(ctx, cids[n])
		switch {
		case errors.Is(err, state.ErrNotFound):
		case err != nil:
			return fmt.Errorf("read pin of %s: %w", cids[n], err)
		default:
			found[n] = standingFrom(pin, accounts, need)
		}
		return nil
	})
}

// standingFrom combines the accounts of the members that should hold a pin.
func standingFrom(pin api.Pin, accounts []*account, need int) pinstatus.Standing {
	everywhere, wanted := false, len(pin.Allocations)
	if pin.IsPinEverywhere() || wanted == 0 {
		everywhere, wanted = true, len(accounts)
	}
	s := pinstatus.Standing{Wanted: true, Need: min(need, wanted)}
	for _, a := range accounts {
		if !everywhere && !slices.Contains(pin.Allocations, a.id) {
			continue
		}
		status, fetched := a.of(pin)
		if a.err == nil {
			s.Holders = append(s.Holders, pinstatus.Holder{ID: a.id, Status: status.Status,
				Error: status.Error, Progress: fetched})
		}
	}
	s.Away = wanted - len(s.Holders) // includes holders that have left the cluster
	return s
}
