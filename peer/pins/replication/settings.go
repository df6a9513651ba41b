package replication

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// Setting is the number of copies that all members have in their settings.
type Setting struct {
	Copies  Copies    `json:"copies"` // the zero value if the members' settings differ
	Members []peer.ID `json:"members"`
}

// Outcome is the effect of the members' setting on the default.
type Outcome int

// The outcomes. Each change of the setting has one, and later calls return Unchanged.
const (
	Unchanged Outcome = iota
	Adopted           // the new setting has become the default
	Overruled         // the default differs from the new setting, and stays
)

// Adopt makes the members' setting the default, whenever they all have a new one. There are two
// exceptions, so that no content loses copies by accident. A default from Change stays. And
// machines that have replaced all members cannot lower it; one of those must have changed its own
// setting.
func (p *Policy) Adopt(ctx context.Context,
	common func(context.Context) (Setting, error)) (outcome Outcome, err error) {
	decide := func(ctx context.Context) (ops []pinset.Op, _ error) {
		outcome = Unchanged
		setting, err := common(ctx)
		if err != nil || setting.Copies == (Copies{}) {
			return nil, err
		}
		ops, outcome, err = p.adoption(ctx, setting)
		return ops, err
	}
	if ops, err := decide(consensus.WithStale(ctx)); err != nil || len(ops) == 0 {
		return Unchanged, err
	}
	if err := p.state.Barrier(ctx); err != nil { // the members' records have no revisions
		return Unchanged, err
	}
	if _, err := p.state.Transact(ctx, decide,
		consensus.CommitOptions{Maintenance: true}); err != nil {
		return Unchanged, err
	}
	return outcome, nil
}

// adoption returns the operations that record a setting and apply it, or none if that has happened.
func (p *Policy) adoption(ctx context.Context, setting Setting) ([]pinset.Op, Outcome, error) {
	last, err := p.lastSetting.Get(ctx, "")
	if err != nil {
		return nil, Unchanged, err
	}
	current, err := p.defaults.Get(ctx, "")
	if err != nil {
		return nil, Unchanged, err
	}
	earlier := last.Value
	last.Value = setting
	record := p.lastSetting.Set(last)
	replaced := !slices.ContainsFunc(setting.Members, earlier.has)
	switch {
	case current.Revision == 0:
		current.Value = defaults{Copies: setting.Copies, FirstDefault: setting.Copies}
		return []pinset.Op{record, p.defaults.Set(current)}, Unchanged, nil
	case earlier.Copies == setting.Copies && earlier.hasMembersOf(setting):
		return nil, Unchanged, nil
	case earlier.Copies == setting.Copies, current.Value.Copies == setting.Copies,
		last.Revision == 0: // a command or a restore has come first
		return []pinset.Op{record}, Unchanged, nil
	case current.Value.SetByOperator, replaced && setting.Copies.fewerThan(current.Value.Copies):
		return []pinset.Op{record}, Overruled, nil
	}
	current.Value.Copies = setting.Copies
	return []pinset.Op{record, p.defaults.Set(current)}, Adopted, nil
}

func (s Setting) has(member peer.ID) bool { return slices.Contains(s.Members, member) }

func (s Setting) hasMembersOf(other Setting) bool {
	return !slices.ContainsFunc(other.Members, func(id peer.ID) bool { return !s.has(id) })
}

// fewerThan reports whether a change from other to c may cost a pin some copies.
func (c Copies) fewerThan(other Copies) bool {
	return c.Min > 0 && (other.Min < 0 || c.Min < other.Min || c.Max < other.Max)
}
