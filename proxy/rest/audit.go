package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	wire "github.com/underlay/underlay/api"
)

// Audit is the cluster's audit log.
type Audit interface {
	Entries(ctx context.Context, q wire.AuditQuery) ([]wire.AuditEntry, error)
}

// audit writes the selected entries as lines of JSON, oldest first.
func (a *handlers) audit(w http.ResponseWriter, r *http.Request) error {
	noPins, err := boolParam(r, "no-pins")
	limit, limitErr := limitParam(r, 1000, wire.MaxAuditEntries)
	if err = cmp.Or(err, limitErr); err != nil {
		return err
	}
	q := wire.AuditQuery{Since: r.URL.Query().Get("since"), NoPins: noPins, Limit: limit}
	entries, err := a.Audit.Entries(r.Context(), q)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	lines := json.NewEncoder(w)
	for _, e := range entries {
		if err := lines.Encode(e); err != nil {
			return fmt.Errorf("write the audit log: %w", err)
		}
	}
	return nil
}
