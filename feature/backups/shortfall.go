package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
)

// stallTimeout is how long no member must have fetched anything before the mover gets its last try.
// Meanwhile the members free the blocks of failed pins, and report their space.
const stallTimeout = 10 * time.Second

// shortfall is the reason why a request cannot wait for the copies of a restore.
type shortfall struct {
	Error  string `json:"error"`
	Status int    `json:"status"`
}

// apply makes a restore fail for the request that waits for its copies. The stored job stays done.
func (s shortfall) apply(j *api.BackupJob) {
	j.State, j.Status, j.Filling = api.JobFailed, s.Status, nil
	j.Error = "the state is restored, but " + s.Error
}

// setShortfall records the shortfall of a restore, unless its source has ended meanwhile.
func (b *backupState) setShortfall(id string, s shortfall) {
	if j := b.jobByID(id); j != nil && b.sourceByID(id) != nil {
		j.Shortfall = s
	}
}

// pollMembers asks the members whether they still need a restore source. If none does,
// underReplicated describes a restored pin with too few holders, if there is one.
func (b *Backups) pollMembers(ctx context.Context, id string) (replies []link.Reply[sourceNeed],
	underReplicated string, err error) {
	replies, err = b.needRPC.CallAll(ctx, &id)
	if waiting, _, _ := mergeNeeds(replies); err != nil || waiting != "" {
		return replies, "", err
	}
	if underReplicated, err = b.underReplicatedPin(ctx, id); err != nil {
		return nil, "", err
	}
	// Poll again, because the mover may have added a holder since the first replies.
	replies, err = b.needRPC.CallAll(ctx, &id)
	return replies, underReplicated, err
}

// underReplicatedPin describes the first pin of a source that has fewer holders than its minimum,
// or returns "". It reads the pinset only if the totals leave that possible.
func (b *Backups) underReplicatedPin(ctx context.Context, id string) (text string, err error) {
	stores, err := b.peer.Stores(ctx)
	if err != nil {
		return "", err
	}
	holders := func(pin clusterapi.Pin) int {
		return len(slices.DeleteFunc(slices.Clone(stores), pin.IsRemotePin))
	}
	short := func(pin clusterapi.Pin) bool {
		return pin.Type != clusterapi.MetaType && holders(pin) < pin.ReplicationFactorMin
	}
	if !slices.ContainsFunc(b.state.Totals().Groups,
		func(g pinset.Group) bool { return short(g.Template) }) {
		return "", nil
	}
	all, err := b.fallback.current()
	s := readerByID(all, id)
	if err != nil || s == nil {
		return "", err
	}
	err = s.withReader(authz.AsOperator(ctx), func(ctx context.Context, seen readerState) error {
		return pins.EachSaved(ctx, b.peer.Replicated(), func(p backup.Pin) error {
			if !short(p.Pin) {
				return nil
			}
			if whole, err := seen.reader.HasAllBlocks(p.Cid.Cid); !whole || err != nil {
				return err
			}
			text = fmt.Sprintf("pins such as %s need %d copies and have %s", p.Cid,
				p.ReplicationFactorMin, human.Plural(holders(p.Pin), "holder"))
			return errFound
		})
	})
	if errors.Is(err, errFound) {
		err = nil
	}
	return text, err
}

// stalls maps a restore source's ID to the time since which no member has fetched its missing
// copies.
type stalls map[string]time.Time

// note records the members' replies about a source, and reports whether it is stalled. missing
// describes its missing copies, if any.
func (s stalls) note(id, missing string, replies []link.Reply[sourceNeed]) bool {
	busy := slices.ContainsFunc(replies, func(a link.Reply[sourceNeed]) bool {
		return a.Err != nil || a.Value.Why != "" && !a.Value.Full
	})
	if missing == "" || busy {
		delete(s, id)
		return false
	}
	s[id] = cmp.Or(s[id], time.Now())
	return true
}

// moverExhausted reports whether the mover has found no pin to move, stallTimeout after a stall
// began.
func (b *Backups) moverExhausted(since time.Time) bool {
	return !since.IsZero() && time.Since(since) > stallTimeout &&
		b.peer.MoverExhausted(since.Add(stallTimeout))
}

// missingCopies returns the shortfall for copies that no member can take.
func missingCopies(missing string) shortfall {
	return shortfall{Status: http.StatusInsufficientStorage, Error: "copies are missing: " + missing +
		", and no other peer can take them; add a peer, make room, or lower the number of copies. " +
		"The peers then go on by themselves, so keep the destination, and watch \"underlay status\""}
}
