package access

import (
	"context"
	"net"
	"net/http"
)

// DialsAnywhere reports whether the request of ctx may make the peer connect to any address. Local
// programs without a credential may, because they could connect there themselves.
func DialsAnywhere(ctx context.Context) bool {
	at, ok := ctx.Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return ok && at.IP.IsLoopback() && IdentityOf(ctx).Kind == KindAnybody
}
