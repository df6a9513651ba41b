package sites

import (
	"context"
	"fmt"
	"net/http"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/proxy/rest"
)

// This file lets owners take the key of a name to another node. Nobody can revoke that.

func (s *Sites) serveExport(w http.ResponseWriter, r *http.Request) error {
	w.Header().Set("Cache-Control", "no-store")
	return rest.Returns(func(r *http.Request) (any, error) {
		return s.export(r.Context(), r.PathValue("name"))
	})(w, r)
}

// export returns the key of the name at an address, or the key with that name, once the audit entry
// is committed.
func (s *Sites) export(ctx context.Context, address string) (out api.ExportedKey, err error) {
	switch accounts.IdentityOf(ctx).Kind {
	case accounts.KindToken, accounts.KindUser, accounts.KindOIDC, accounts.KindSettings:
	default:
		return out, forbidden("exporting a key needs a token or a user, even in a trusted network; " +
			"set api.admin_token_file, or run \"underlay token create --scope=admin --for cluster " +
			"owner\". Both act for your present account. From then on every request needs a credential")
	}
	n, err := s.find(ctx, address)
	if err != nil {
		return out, err
	}
	who := authz.OwnerOf(ctx)
	switch {
	case n.key.Private == nil, !n.allows(ctx, authz.See):
		return out, notFound(address)
	case n.key.IsSelf() && who.Confined:
		return out, forbidden("%s has the key self, which only an administrator may export", address)
	case who.Publishes != "", !n.allows(ctx, authz.Change):
		return out, forbidden("%s belongs to %s; only its owner or an administrator may export its key",
			address, s.names().Of(n.Account))
	}
	out.IPNS = n.key.Name.String()
	out.Target, out.Sequence, err = s.o.IPNS.Latest(ctx, n.key.Name)
	if err != nil {
		return api.ExportedKey{}, err
	}
	authz.Describe(ctx, "export the key %s (%s)", n.key.KeyName, out.IPNS)
	if err := records.Commit(ctx, s.o.State, consensus.NoOp()); err != nil {
		return api.ExportedKey{}, fmt.Errorf("log the export of the key of %s: %w", address, err)
	}
	out.Key, err = crypto.MarshalPrivateKey(n.key.Private)
	return out, err
}
