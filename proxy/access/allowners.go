package access

import (
	"net/http"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/proxy/fault"
)

// ParamAllOwners is the parameter that extends a removal to the claims of other accounts.
const ParamAllOwners = "all-owners"

// WithAllOwners applies ParamAllOwners to the requests of a handler that removes claims; see
// authz.WithAllOwners. It refuses the parameter unless the caller is an administrator.
func WithAllOwners(next fault.Handler) fault.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		query := r.URL.Query()
		if !query.Has(ParamAllOwners) {
			return next(w, r)
		}
		switch all, err := fault.ParseBool(ParamAllOwners, query.Get(ParamAllOwners)); {
		case err != nil:
			return err
		case all && authz.OwnerOf(r.Context()).Confined:
			return fault.Errorf(http.StatusForbidden, "only an administrator can remove the claims of "+
				"other accounts; leave out %s", ParamAllOwners)
		case all:
			r = r.WithContext(authz.WithAllOwners(r.Context()))
		}
		return next(w, r)
	}
}
