package mirrors

import (
	"cmp"
	"context"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins"
)

// progressEvery is the interval at which a long batch stores its progress.
const progressEvery = 3 * time.Second

// batch asks a member to fetch, measure and claim some pieces.
type batch struct {
	Name   string   `json:"name"`
	Fence  fence    `json:"fence"`
	Top    cid.Cid  `json:"top,omitzero"` // the root of the source
	Pieces []*piece `json:"pieces"`       // in the order of the ring
	// Room is the cost that the batch may add. For more it may release a prefix of Replace.
	Room     uint64    `json:"room"`
	Replace  []content `json:"replace,omitempty"`
	Patience patience  `json:"patience,omitzero"`
}

type batchResult struct {
	Pieces   []pieceResult `json:"pieces"`
	Replaced int           `json:"replaced"` // the length of the released prefix
	Pace     pace          `json:"pace,omitzero"`
}

type pieceResult struct {
	Outcome outcome     `json:"outcome"`
	Size    uint64      `json:"size,omitempty"`
	Leaf    bool        `json:"leaf,omitempty"`
	Late    []lateBlock `json:"late,omitempty"` // at most blocksPerPiece of them
	Error   string      `json:"error,omitempty"`
}

type outcome string

const (
	fetched        outcome = "fetched"   // and claimed, with the measured size
	postponed      outcome = "postponed" // it did not fit; the size, unless 0, is a better hint
	overran        outcome = "overran"   // it is larger than it claims; the size is a guess
	containsDenied outcome = "contains denied"
	denied         outcome = "denied"
	unavailable    outcome = "unavailable"
	late           outcome = "late"       // its root is late
	incomplete     outcome = "incomplete" // other blocks are late
)

// serveTake takes a batch on this member. It returns when enough holders have the claimed pieces.
func (m *Mirrors) serveTake(ctx context.Context, b *batch) (batchResult, error) {
	for _, p := range b.Pieces {
		defer m.peer.LocalPins().Hold(p.Cid)()
	}
	r, result, err := m.fetchBatch(ctx, b)
	if err != nil {
		return result, err
	}
	result.fitInto(b)
	replaced := b.Replace[:result.Replaced]
	change := claimChange{released: replaced, pushedOut: replaced}
	for i, p := range b.Pieces {
		if got := result.Pieces[i]; got.Outcome == fetched {
			c := claim{content: p.content}
			c.Size = got.Size
			change.taken = append(change.taken, pins.MeasuredPin{Pin: c.pin(r), Bytes: c.Size})
		}
	}
	return result, m.commit(ctx, r, change)
}

// fetchBatch fetches and measures pieces, which the caller holds. It also returns their mirror.
func (m *Mirrors) fetchBatch(ctx context.Context, b *batch) (*mirror, batchResult, error) {
	stored, err := m.current(ctx, &mirror{settings: settings{Name: b.Name}, fence: b.Fence})
	if err != nil {
		return nil, batchResult{}, err
	}
	fetch := m.newBatchFetch(b)
	defer syncs.RunAfter(ctx, progressEvery, func(ctx context.Context) {
		m.saveFetching(ctx, stored.Value, fetch)
	})()
	results, err := fetch.run(ctx)
	return &stored.Value, batchResult{Pieces: results, Pace: fetch.searches.pace()}, err
}

// claimChange is one commit of a member.
type claimChange struct {
	taken     []pins.MeasuredPin
	released  []content
	pushedOut []content // counts toward the daily share
}

// commit returns when enough holders have the taken content.
func (m *Mirrors) commit(ctx context.Context, r *mirror, c claimChange) error {
	if len(c.taken)+len(c.released) == 0 {
		return nil
	}
	payer, err := m.payer(ctx, r)
	if err != nil {
		return err
	}
	return m.peer.Pinset().ClaimStored(authz.WithOwner(ctx, payer), r.owner(), c.taken,
		func(ctx context.Context) ([]pinset.Op, error) { return m.replaceOps(ctx, r, c) })
}

// saveFetching stores the progress of a fetch until ctx ends.
func (m *Mirrors) saveFetching(ctx context.Context, r mirror, fetch *batchFetch) {
	for more := true; more; more = syncs.Tick(ctx, progressEvery) {
		if bytes := fetch.bytes.Load(); bytes != r.Totals.Fetching {
			// The commit of the batch reports a lasting failure.
			_ = m.update(ctx, &r, func(r *mirror) { r.Totals.Fetching = bytes })
		}
	}
}

// fitInto postpones the fetched pieces that do not fit, and counts the claims that the others
// replace. Earlier pieces keep their room even if they were not fetched.
func (r *batchResult) fitInto(b *batch) {
	room := b.Room
	if !slices.ContainsFunc(r.Pieces, func(p pieceResult) bool { return p.Error != "" }) {
		room += costOf(b.Replace)
	}
	var planned, taken uint64
	for i := range r.Pieces {
		p := &r.Pieces[i]
		cost := content{Size: p.Size}.cost()
		if p.Outcome != fetched {
			planned = addSizes(planned, cmp.Or(p.Size, b.Pieces[i].cost()))
		} else if planned += cost; planned > room {
			p.Outcome = postponed
		} else {
			taken += cost
		}
	}
	for room = b.Room; taken > room; r.Replaced++ {
		room += b.Replace[r.Replaced].cost()
	}
}

// replaceOps returns the operations that check the fence, and release replaced claims.
func (m *Mirrors) replaceOps(ctx context.Context, r *mirror,
	change claimChange) ([]pinset.Op, error) {
	stored, err := m.current(ctx, r)
	if err != nil {
		return nil, err
	}
	stored.Value.noteReplaced(change.pushedOut, m.now())
	ops := []pinset.Op{m.table.Set(stored)}
	for _, c := range change.released {
		e, err := m.state.Local().Entry(ctx, clusterapi.NewCid(c.Cid))
		if err != nil {
			return nil, err
		}
		if e.PinOf(r.owner()).Defined() {
			ops = append(ops, m.withoutClaim(ctx, r, e).Op())
		}
	}
	return ops, nil
}
