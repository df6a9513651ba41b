package mirrors

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/weburl"
)

// mirror is the replicated record of a mirror, stored under its name. Its pieces are recorded only
// in its claims.
type mirror struct {
	settings
	fence
	Created time.Time `json:"created"`

	Due        time.Time `json:"due,omitzero"` // of the next refresh
	Refreshing bool      `json:"refreshing,omitempty"`
	Refreshed  time.Time `json:"refreshed,omitzero"`
	Problem    string    `json:"problem,omitempty"`
	Failures   int       `json:"failures,omitempty"` // in a row

	// Version identifies the state of the source that the last refresh has applied. Until Recheck, a
	// refresh that finds the same version does nothing.
	Version string    `json:"source_version,omitempty"`
	Recheck time.Time `json:"recheck,omitzero"`
	Root    string    `json:"root,omitempty"`
	Notes   string    `json:"notes,omitempty"`
	// EarlierRoot leads to held content that Root does not reach yet. It is usually empty.
	EarlierRoot string `json:"earlier_root,omitempty"`
	// Sequences has the highest sequence number of each IPNS name on the way to the root.
	Sequences map[string]uint64 `json:"sequences,omitempty"`

	// Replaced counts the bytes that new pieces have pushed out, last at ReplacedAt.
	Replaced   uint64    `json:"replaced,omitempty"`
	ReplacedAt time.Time `json:"replaced_at,omitzero"`
	// NewPart lifts the limit on replacements for one refresh, after a change of the part.
	NewPart bool `json:"new_part,omitempty"`

	Totals totals   `json:"totals"`
	Holes  holeList `json:"holes,omitzero"`
}

// settings are the fields of a mirror that only requests change.
type settings struct {
	Name       string        `json:"name"`
	ID         string        `json:"id"` // distinguishes it from earlier mirrors of that name
	Account    string        `json:"account,omitempty"`
	Source     string        `json:"source"`
	AnyAddress bool          `json:"any_address,omitempty"` // the source's host may be a private one
	Max        uint64        `json:"max"`
	Part       string        `json:"part,omitempty"`
	Start      float64       `json:"start"` // on the ring, from 0 to 1
	KeepFor    time.Duration `json:"keep_for"`
	Every      time.Duration `json:"every"`
	Piece      uint64        `json:"piece"`
	Removing   bool          `json:"removing,omitempty"`
}

// totals is the stored form of api.MirrorTotals.
type totals struct {
	Held     pieceCount `json:"held"`
	Missing  pieceCount `json:"missing"`
	Fetching uint64     `json:"fetching,omitempty"`
	Dropped  pieceCount `json:"dropped"`
	Denied   int        `json:"denied,omitempty"`
	Waiting  int        `json:"waiting,omitempty"` // successors among the missing pieces
	// Expiring is the cost of the claims that are marked as dropped. Dropped also counts the claims
	// that a hole may hide.
	Expiring uint64 `json:"expiring,omitempty"`
}

type pieceCount struct {
	Pieces int    `json:"pieces"`
	Bytes  uint64 `json:"bytes"`
}

func (c *pieceCount) add(size uint64) {
	c.Pieces++
	c.Bytes = addSizes(c.Bytes, size)
}

// fence identifies the only work that may change a mirror's claims. Each request replaces
// Generation, and each refresh replaces Run before it counts the claims.
type fence struct {
	Generation string `json:"generation"`
	Run        string `json:"run,omitempty"`
}

var errSuperseded = errors.New("the mirror was changed meanwhile")

// restart ends the running refresh, and makes a new one due.
func (m *mirror) restart() {
	m.fence = fence{Generation: rand.Text()}
	m.Due, m.Refreshing, m.Failures, m.Version = time.Time{}, true, 0, ""
}

// setRoot keeps the former root until a refresh finds that no content depends on it.
func (m *mirror) setRoot(root string) {
	m.Root, m.EarlierRoot = root, cmp.Or(m.EarlierRoot, m.Root)
	if m.EarlierRoot == root {
		m.EarlierRoot = ""
	}
}

func (m *mirror) state() string {
	switch {
	case m.Removing:
		return api.MirrorRemoving
	case m.Refreshing:
		return api.MirrorRefreshing
	case m.Problem != "":
		return api.MirrorFailing
	case m.Totals.Missing.Pieces > 0:
		return api.MirrorFull
	}
	return api.MirrorComplete
}

func (m *mirror) describe() api.Mirror {
	source, t := m.Source, m.Totals
	if isURL(source) {
		source = weburl.URL(source).Bare()
	}
	return api.Mirror{Name: m.Name, Account: m.Account, Source: source, Max: m.Max, Part: m.Part,
		KeepFor: m.KeepFor, Every: m.Every, Piece: m.Piece, Created: m.Created, State: m.state(),
		Problem: m.Problem, Refreshed: m.Refreshed, Root: m.Root, Notes: m.allNotes(),
		Holes: m.Holes.describe(), MirrorTotals: api.MirrorTotals{
			Held: api.PieceCount(t.Held), Missing: api.PieceCount(t.Missing), Fetching: t.Fetching,
			Dropped: api.PieceCount(t.Dropped), Denied: t.Denied}}
}

// current returns the stored record of a mirror, or errSuperseded if it has another fence.
func (m *Mirrors) current(ctx context.Context, of *mirror) (records.Record[mirror], error) {
	r, err := m.table.Get(ctx, of.Name)
	if err == nil && r.Value.fence != of.fence {
		err = errSuperseded
	}
	return r, err
}

// update changes the stored record of a mirror, unless it has another fence, and copies it to r.
func (m *Mirrors) update(ctx context.Context, r *mirror, change func(*mirror)) error {
	var next records.Record[mirror]
	_, err := m.state.Transact(ctx, func(ctx context.Context) (_ []pinset.Op, err error) {
		if next, err = m.current(ctx, r); err != nil {
			return nil, err
		}
		change(&next.Value)
		return []pinset.Op{m.table.Set(next)}, nil
	}, consensus.CommitOptions{})
	if err == nil {
		*r = next.Value
	}
	return err
}

// payer returns the account of a mirror, with its quota.
func (m *Mirrors) payer(ctx context.Context, r *mirror) (authz.Owner, error) {
	if r.Account == "" {
		return authz.Owner{}, nil
	}
	if limited, err := m.o.Accounts.HasQuota(ctx, r.Account); err != nil || !limited {
		return authz.Owner{Name: r.Account, Confined: true}, err
	}
	return m.o.Accounts.Owner(r.Account), nil
}
