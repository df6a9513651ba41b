package replication

import (
	"context"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/consensus/pinset"
)

// adoptInterval is how often the leader compares the members' settings.
const adoptInterval = time.Second

// Adopting returns the duty that makes the copies in the members' settings the default, whenever
// they have all changed to the same. common returns those copies, or the zero value if the members
// differ. A default from Change thus stays until the settings change again.
func (p *Policy) Adopting(common func(context.Context) (Copies, error)) duty.Duty {
	return duty.Duty{Name: "adopt the members' number of copies", Every: adoptInterval,
		Do: func(ctx context.Context) (more bool, err error) { return false, p.Adopt(ctx, common) }}
}

// Adopt is one run of Adopting.
func (p *Policy) Adopt(ctx context.Context, common func(context.Context) (Copies, error)) error {
	decide := func(ctx context.Context) ([]pinset.Op, error) {
		setting, err := common(ctx)
		if err != nil || setting == (Copies{}) {
			return nil, err
		}
		return p.adoption(ctx, setting)
	}
	if ops, err := decide(consensus.WithStale(ctx)); err != nil || len(ops) == 0 {
		return err
	}
	if err := p.state.Barrier(ctx); err != nil { // the members' records have no revisions
		return err
	}
	_, err := p.state.Transact(consensus.WithMaintenance(ctx), decide)
	return err
}

// adoption returns the operations that adopt a setting, or none if that has happened.
func (p *Policy) adoption(ctx context.Context, setting Copies) ([]pinset.Op, error) {
	adopted, err := p.adopted.Get(ctx, "")
	if err != nil {
		return nil, err
	}
	current, err := p.defaults.Get(ctx, "")
	if err != nil {
		return nil, err
	}
	switch {
	case current.Revision == 0:
		current.Value = defaults{Copies: setting, First: setting}
	case adopted.Value == setting:
		return nil, nil
	case adopted.Revision > 0: // otherwise a command or a restore has come first
		current.Value.Copies = setting
		current.Value.Changed = true
	}
	adopted.Value = setting
	return []pinset.Op{p.adopted.Set(adopted), p.defaults.Set(current)}, nil
}
