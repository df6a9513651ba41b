package console

import (
	"slices"

	wire "github.com/underlay/underlay/api"
)

// auditShown is how many entries the page shows.
const auditShown = 500

// auditPage shows the audit log, with the latest entry first.
func (pg *adminPages) auditPage(c *call) error {
	q := wire.AuditQuery{Limit: auditShown, NoPins: !c.r.URL.Query().Has("pins")}
	entries, err := pg.audit.Entries(c.r.Context(), q) // never the last known state
	if err != nil {
		return err
	}
	slices.Reverse(entries)
	return c.show("audit", "Audit log", entries)
}
