package console

import (
	"slices"

	"github.com/underlay/underlay/api"
)

// auditShown is how many entries the audit log page shows.
const auditShown = 500

// auditPage shows the audit log, with the latest entry first.
func (pg *adminPages) auditPage(c *call) error {
	q := api.AuditQuery{Limit: auditShown, NoPins: !c.r.URL.Query().Has("pins")}
	// Unlike c.ctx, the request's own context never allows a stale read.
	entries, err := pg.audit.Entries(c.r.Context(), q)
	if err != nil {
		return err
	}
	slices.Reverse(entries)
	return c.show("audit", "Audit log", entries)
}
