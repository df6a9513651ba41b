package forwarded

import (
	"context"
	"net/http"
	"net/netip"
)

// Claim is a trusted proxy's statement that it has forwarded a request for a client.
type Claim struct{ Proxy, Client netip.Addr }

type claimKey struct{}

// ClaimOf returns the claim that [Options.WithClaim] or the handler of New has recorded.
func ClaimOf(r *http.Request) (claim Claim, ok bool) {
	claim, ok = r.Context().Value(claimKey{}).(Claim)
	return claim, ok
}

// WithClaim returns r with the client of [Options.Origin] as its claim, if a trusted proxy names
// one. r must not have passed the handler of New.
func (o Options) WithClaim(r *http.Request) *http.Request {
	client, _ := o.Origin(r)
	return Claim{Proxy: o.Client(r).Addr, Client: client}.attach(r)
}

func (c Claim) attach(r *http.Request) *http.Request {
	if c.Client == c.Proxy {
		return r
	}
	c.Client = c.Client.WithZone("") // a zone can be any text
	return r.WithContext(context.WithValue(r.Context(), claimKey{}, c))
}
