package link

import (
	"context"
	"net/url"
	"strconv"

	"github.com/underlay/underlay/consensus"
)

// encodeAction returns the value of actionHeader: an audit log action, and the actor of ctx.
func encodeAction(ctx context.Context, a *consensus.Action) string {
	return url.Values{"source": {a.Encode()}, "what": {a.What}, "detail": {a.Detail()},
		"frequent": {strconv.FormatBool(a.Frequent)}, "actor": {consensus.ActorOf(ctx)}}.Encode()
}

// withAction returns a context that carries the audit log action and the actor from a parsed
// actionHeader.
func withAction(ctx context.Context, sent url.Values) context.Context {
	ctx = consensus.WithAction(ctx, &consensus.Action{What: sent.Get("what"),
		Source: consensus.DecodeSource(sent.Get("source")), Frequent: sent.Get("frequent") == "true"})
	consensus.Describe(ctx, "%s", sent.Get("detail"))
	return consensus.WithActor(ctx, sent.Get("actor"))
}
