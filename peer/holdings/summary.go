package holdings

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/internal/pinstatus"
)

const (
	// summaryTimeout is how long a member may take to respond. A slower one counts as away.
	summaryTimeout = 2 * time.Second
	// summaryPage is the number of CIDs in one request.
	summaryPage = 4096
)

// Summaries returns the summary of each CID's pin. need is how many copies make a pin safe. Members
// that fail or take more than two seconds count as away.
func (h *Holdings) Summaries(ctx context.Context, cids []api.Cid,
	need int) ([]pinstatus.Summary, error) {
	found := make([]pinstatus.Summary, len(cids))
	for first := 0; first < len(cids); first += summaryPage {
		page := cids[first:min(first+summaryPage, len(cids))]
		timely, cancel := context.WithTimeout(ctx, summaryTimeout)
		err := h.surveyOf(timely, page, func(n int, reports []*report) error {
			pin, err := h.o.Pinset.Local().Get(ctx, page[n])
			if errors.Is(err, state.ErrNotFound) {
				return nil
			} else if err != nil {
				return fmt.Errorf("read pin of %s: %w", page[n], err)
			}
			status, _ := merge(pin, reports, api.TrackerStatusUndefined)
			found[first+n] = status.Summary()
			found[first+n].Need = need
			return nil
		})
		if cancel(); err != nil {
			return nil, err
		}
	}
	return found, nil
}
