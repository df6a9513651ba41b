package moves

import (
	"context"

	"github.com/underlay/underlay/consensus/authz"
)

// recordInitiator stores the credential and client address of the request that starts the move. It
// also describes that request for the audit log.
func (m *move) recordInitiator(ctx context.Context) {
	if a := authz.ActionOf(ctx); a != nil {
		m.Credential, m.Client = a.Credential, a.From
	}
	authz.Describe(ctx, "start the move %s: %s %s", m.ID, m.Kind, m.Place)
}

// asInitiator returns the context in which the audit log attributes the move's changes to the
// account that started it.
func (m *move) asInitiator(ctx context.Context) context.Context {
	source := authz.Source{Credential: m.Credential, From: m.Client}
	ctx = authz.WithActor(authz.WithOwner(ctx, m.Owner), m.Owner.Name)
	return authz.WithAction(ctx, &authz.Action{Source: source})
}

// withAdoptAudit returns the context in which the adoption of one item gets an audit entry.
func withAdoptAudit(ctx context.Context, item string) context.Context {
	ctx = authz.AsSideEffect(ctx)
	authz.Describe(ctx, "adopt %s", item)
	return ctx
}
