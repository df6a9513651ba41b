package mirrors

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/pins"
)

const (
	// minCost is the least that a piece counts toward the limit, for its entry in the pinset.
	minCost = 1 << 10
	// batchPieces is the number of claims that one commit adds, changes or releases.
	batchPieces = 512

	// The metadata of a claim.
	metaBytes   = "mirror-bytes"
	metaDropped = "mirror-dropped"
	metaList    = "mirror-list"
)

// content describes the pin of a piece.
type content struct {
	Cid   cid.Cid `json:"cid"`
	Label string  `json:"label,omitempty"` // its name or path in the source
	// Size is measured once the piece is claimed. Before that it is a hint, or 0.
	Size   uint64 `json:"size"`
	Direct bool   `json:"direct,omitempty"`
	List   bool   `json:"list,omitempty"` // it is the published list itself
}

// cost returns the bytes that a piece counts toward the limit.
func (c content) cost() uint64 { return max(c.Size, minCost) }

// claim is a piece that a mirror holds.
type claim struct {
	content
	takenAt int64     // in seconds since 1970
	dropped time.Time // when it left the source; zero: it has not

	listed    bool    // this refresh has found it in the source
	inherited bool    // it is a predecessor, whose renewal is outstanding
	position  float64 // on the ring, if it is listed or inherited
}

// inSource reports whether any content of a claim is known to be in the source.
func (c *claim) inSource() bool { return c.listed || c.inherited }

// owner returns the owner of a mirror's claims.
func (s settings) owner() string { return authz.ClaimPrefix(kind) + s.Name + " " + s.ID }

// namePrefix begins the names of a mirror's pins. A source thus cannot make content look private.
func (s settings) namePrefix() string { return parse.PiecePrefix(s.Name) }

func (c *claim) pin(of *mirror) clusterapi.Pin {
	o := clusterapi.PinOptions{Name: of.namePrefix() + c.Label,
		Metadata: map[string]string{metaBytes: strconv.FormatUint(c.Size, 10)}}
	if c.Direct {
		o.Mode = clusterapi.PinModeDirect
	}
	if c.List {
		o.Metadata[metaList] = "true"
	}
	if !c.dropped.IsZero() {
		o.Metadata[metaDropped] = c.dropped.UTC().Format(time.RFC3339)
	}
	return clusterapi.PinWithOpts(clusterapi.NewCid(c.Cid), o)
}

// readClaims returns all claims of a mirror that were committed before the call.
func (m *Mirrors) readClaims(ctx context.Context, r *mirror) (all []*claim, _ error) {
	own, err := m.state.PinsOf(ctx, r.owner())
	if err != nil {
		return nil, err
	}
	prefix := r.namePrefix()
	_, err = own.Scan(ctx, pinset.Query{NamePrefix: prefix}, func(pin clusterapi.Pin) (err error) {
		c := &claim{content: content{Cid: pin.Cid.Cid, Label: strings.TrimPrefix(pin.Name, prefix),
			Direct: pin.MaxDepth == 0, List: pin.Metadata[metaList] != ""}, takenAt: pin.Timestamp.Unix()}
		c.Size, err = strconv.ParseUint(pin.Metadata[metaBytes], 10, 64)
		if at := pin.Metadata[metaDropped]; at != "" && err == nil {
			c.dropped, err = time.Parse(time.RFC3339, at)
		}
		if err != nil {
			return fmt.Errorf("read the mirror's claim on %s: %w", pin.Cid, err)
		}
		all = append(all, c)
		return nil
	})
	return all, err
}

// release removes claims of a mirror.
func (m *Mirrors) release(ctx context.Context, r *mirror, claims []*claim) error {
	return m.editClaims(ctx, r, claims, func(ctx context.Context, _ *claim,
		e pinset.Entry) pinset.Entry {
		return m.withoutClaim(ctx, r, e)
	})
}

func (m *Mirrors) withoutClaim(ctx context.Context, r *mirror, e pinset.Entry) pinset.Entry {
	rest := e.Without(func(c pinset.Claim) bool { return c.Owner == r.owner() })
	return m.peer.Pinset().Allocator.TrimHolders(ctx, pins.Write{}, rest)
}

// rewrite stores the metadata of existing claims.
func (m *Mirrors) rewrite(ctx context.Context, r *mirror, claims []*claim) error {
	return m.editClaims(ctx, r, claims, func(_ context.Context, c *claim,
		e pinset.Entry) pinset.Entry {
		stored := e.ClaimOf(r.owner())
		stored.Pin.Metadata = c.pin(r).Metadata
		return e.With(stored)
	})
}

// editClaims changes the pins of some claims in batches, and skips the claims that are gone.
func (m *Mirrors) editClaims(ctx context.Context, r *mirror, claims []*claim,
	edit func(context.Context, *claim, pinset.Entry) pinset.Entry) error {
	for size := batchPieces; len(claims) > 0; {
		some := claims[:min(size, len(claims))]
		_, err := m.state.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
			stored, err := m.current(ctx, r)
			if err != nil {
				return nil, err
			}
			ops := []pinset.Op{m.table.Require(stored)}
			for _, c := range some {
				e, err := m.state.Local().Entry(ctx, clusterapi.NewCid(c.Cid))
				if err != nil {
					return nil, err
				}
				if e.PinOf(r.owner()).Defined() {
					ops = append(ops, edit(ctx, c, e).Op())
				}
			}
			return ops, nil
		}, consensus.CommitOptions{Maintenance: true, Payer: new(authz.Owner)})
		switch {
		case err == nil:
			claims = claims[len(some):]
		case errors.Is(err, consensus.ErrInvalid) && len(some) > 1:
			size = len(some) / 2 // the claims of other owners make the commit too large
		default:
			return fmt.Errorf("change %d pins: %w", len(some), err)
		}
	}
	return nil
}
