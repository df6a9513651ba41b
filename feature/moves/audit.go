package moves

import (
	"context"

	"github.com/underlay/underlay/consensus"
)

// recordInitiator stores the credential and client address of the request that starts the move. It
// also describes that request for the audit log.
func (m *move) recordInitiator(ctx context.Context) {
	if a := consensus.ActionOf(ctx); a != nil {
		m.Credential, m.Client = a.Credential, a.From
	}
	consensus.Describe(ctx, "start the move %s: %s %s", m.ID, m.Kind, m.Place)
}

// asInitiator returns the context in which the audit log attributes the move's changes to the
// account that started it.
func (m *move) asInitiator(ctx context.Context) context.Context {
	source := consensus.Source{Credential: m.Credential, From: m.Client}
	ctx = consensus.WithActor(consensus.WithOwner(ctx, m.Owner), m.Owner.Name)
	return consensus.WithAction(ctx, &consensus.Action{Source: source})
}

// withAdoptAudit returns the context in which the adoption of one item gets an audit entry.
func withAdoptAudit(ctx context.Context, item string) context.Context {
	ctx = consensus.AsSideEffect(ctx)
	consensus.Describe(ctx, "adopt %s", item)
	return ctx
}
