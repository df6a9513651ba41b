package mirrors

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"
)

// This file decides which claims a mirror gives up.

// maxReplaced is the number of claims that one batch may replace, for the size of its commit.
const maxReplaced = 4 * batchPieces

func (p *plan) claimsWith(keep func(*claim) bool) []*claim {
	return slices.DeleteFunc(slices.Collect(maps.Values(p.claims)),
		func(c *claim) bool { return !keep(c) })
}

// leastWantedFirst orders claims: the dropped ones by their age, then the end of the ring, and the
// opened blocks last.
func leastWantedFirst(a, b *claim) int {
	rank := func(c *claim) int {
		switch {
		case !c.inSource() && !c.dropped.IsZero():
			return 0
		case !c.inSource():
			return 1
		case !c.Direct:
			return 2
		}
		return 3
	}
	return cmp.Or(rank(a)-rank(b), cmp.Compare(b.position, a.position), a.dropped.Compare(b.dropped))
}

// replaceableClaims returns the claims that new pieces may push out. Dropped pieces are not among
// them.
func (p *plan) replaceableClaims() []*claim {
	all := p.claimsWith(func(c *claim) bool {
		return c.listed && !c.Direct && !c.List && c.cost() <= p.record.dailyShare() ||
			p.isOutdatedList(c)
	})
	slices.SortFunc(all, leastWantedFirst)
	return all
}

// isOutdatedList reports whether a claim is on the previous version of a published list. If the
// list has shrunk to less than half, that version is kept like a dropped piece instead, because its
// origin may have lost its pins.
func (p *plan) isOutdatedList(c *claim) bool {
	return c.List && !c.listed && c.dropped.IsZero() && p.listSize >= c.Size/2
}

func costOf(all []content) (bytes uint64) {
	for _, c := range all {
		bytes += c.cost()
	}
	return bytes
}

// pushedOut is costOf without the versions of the list.
func pushedOut(all []content) (bytes uint64) {
	for _, c := range all {
		if !c.List {
			bytes += c.cost()
		}
	}
	return bytes
}

// dailyShare returns the bytes that new pieces may push out in a day.
func (m *mirror) dailyShare() uint64 {
	if m.NewPart {
		return maxSize
	}
	return m.Max / limitShares
}

// recentlyReplaced returns an upper bound of the bytes that were pushed out within the last day.
func (m *mirror) recentlyReplaced(now time.Time) uint64 {
	if now.Sub(m.ReplacedAt) >= 24*time.Hour {
		return 0
	}
	return m.Replaced
}

// mayReplace returns the rest of the daily share.
func (m *mirror) mayReplace(now time.Time) uint64 {
	return remainder(m.dailyShare(), m.recentlyReplaced(now))
}

// noteReplaced counts replaced claims toward the daily share.
func (m *mirror) noteReplaced(gone []content, now time.Time) {
	if bytes := pushedOut(gone); bytes > 0 && !m.NewPart {
		m.Replaced, m.ReplacedAt = m.recentlyReplaced(now)+bytes, now
	}
}

func (p *plan) releaseAll(ctx context.Context, claims []*claim) error {
	if err := p.release(ctx, p.record, claims); err != nil {
		return transientError{err}
	}
	for _, c := range claims {
		p.remove(c)
	}
	return nil
}

// deniedClaims returns the claims on denied blocks, and on the pieces that lie only below them.
func (p *plan) deniedClaims() []*claim {
	var below []string
	for _, c := range p.claims {
		if c.Direct && c.dropped.IsZero() && p.denied[c.Cid] {
			below = append(below, c.childPrefix())
		}
	}
	return p.claimsWith(func(c *claim) bool {
		isAbove := func(prefix string) bool { return strings.HasPrefix(c.Label, prefix) }
		return p.o.DeniesBlock(c.Cid) || !c.listed && c.dropped.IsZero() &&
			slices.ContainsFunc(below, isAbove)
	})
}

// trim releases the claims that the operator has ruled out: denied ones, and those above the limit.
func (p *plan) trim(ctx context.Context) error {
	err := p.releaseAll(ctx, p.deniedClaims())
	if err != nil || p.used <= p.record.Max {
		return err
	}
	all, n := slices.SortedFunc(maps.Values(p.claims), leastWantedFirst), 0
	for used := p.used; used > p.record.Max; n++ {
		used -= all[n].cost()
	}
	p.again = true // a part of the last one may fit
	return p.releaseAll(ctx, all[:n])
}

// settleDropped records which claims have left the source or returned to it, and releases those
// whose time has come. It only records the returns if a piece that seems dropped may lie below a
// hole, or if the source has delivered nothing but holes.
func (p *plan) settleDropped(ctx context.Context) error {
	now := p.now()
	inDoubt := p.mayHideClaims() || len(p.setAside) > 0 && len(p.missing) == 0 &&
		len(p.claimsWith(func(c *claim) bool { return c.inSource() && !c.Direct && !c.List })) == 0
	var changed, expired []*claim
	for _, c := range p.claims {
		before := c.dropped
		switch end := cmp.Or(c.dropped, now).Add(p.record.KeepFor); {
		case c.inSource():
			c.dropped = time.Time{}
		case p.isOutdatedList(c) && p.claims[p.list] != nil:
			expired = append(expired, c)
		case p.isOutdatedList(c), inDoubt:
		case !end.After(now):
			expired = append(expired, c)
		default:
			c.dropped = cmp.Or(c.dropped, now)
			if end.Before(p.recheck) {
				p.recheck = end
			}
		}
		if !c.dropped.Equal(before) {
			changed = append(changed, c)
		}
	}
	if err := p.rewrite(ctx, p.record, changed); err != nil {
		return transientError{err}
	}
	p.again = p.again || len(p.missing)+len(p.successors) > 0 &&
		slices.ContainsFunc(expired, func(c *claim) bool { return !c.List })
	return p.releaseAll(ctx, expired)
}
