package accounts

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/underlay/underlay/api"
)

// usage lists the pins and bytes of all accounts, the largest first. An owner of content that has
// no record, such as a removed account, is named by its ID.
func (g *Guard) usage(r *http.Request) (any, error) {
	stored, err := g.scanUsage(r.Context())
	if err != nil {
		return nil, err
	}
	known, err := g.registry.refresh(r.Context())
	if err != nil {
		return nil, err
	}
	list := []api.AccountUsage{}
	for id, a := range known.accounts {
		usage := *cmp.Or(stored[id], &api.AccountUsage{ID: id})
		usage.Name = a.Name
		list = append(list, usage)
	}
	for id, usage := range stored {
		if known.accounts[id] == nil {
			usage.Name = id
			list = append(list, *usage)
		}
	}
	slices.SortFunc(list, func(x, y api.AccountUsage) int {
		return cmp.Or(cmp.Compare(y.Bytes+y.FileBytes, x.Bytes+x.FileBytes),
			cmp.Compare(y.Pins, x.Pins), cmp.Compare(x.Name, y.Name), cmp.Compare(x.ID, y.ID))
	})
	return list, nil
}
