package access

import (
	"context"
	"net"
	"net/http"

	"github.com/underlay/underlay/internal/callopts"
)

// Caller is the sender of a request, as the guard has identified it.
type Caller interface {
	// String returns the name of the caller for logs and records.
	String() string
	// May reports whether the caller may send a request to path, which requires the scopes in need.
	May(path string, need Scopes) bool
	// Anonymous reports whether the caller needed no credential, because the cluster has none.
	Anonymous() bool
}

// admission is the identity of a request, which the guard puts into its context.
type admission struct {
	caller      Caller // may be nil
	hostAllowed bool   // see AllowHost
}

// WithCaller returns the context of a request that the guard has admitted.
func WithCaller(ctx context.Context, c Caller) context.Context {
	return callopts.With(ctx, func(a *admission) { a.caller = c })
}

// CallerOf returns the caller set by WithCaller. Without one, the caller may do nothing.
func CallerOf(ctx context.Context) Caller {
	if c := callopts.Of[admission](ctx).caller; c != nil {
		return c
	}
	return nobody{}
}

type nobody struct{}

func (nobody) String() string          { return "" }
func (nobody) May(string, Scopes) bool { return false }
func (nobody) Anonymous() bool         { return false }

// DialsAnywhere reports whether the request of ctx may make the peer connect to any address. Local
// programs without a credential may, because they could connect there themselves.
func DialsAnywhere(ctx context.Context) bool {
	at, ok := ctx.Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return ok && at.IP.IsLoopback() && CallerOf(ctx).Anonymous()
}
