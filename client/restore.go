package client

import (
	"context"
	"io"

	"github.com/underlay/underlay/api"
)

// RestoreOptions configure a restore.
type RestoreOptions struct {
	Force    bool            // replace existing pins
	PinsOnly bool            // keep the cluster's keys, names and settings
	DryRun   bool            // change nothing, and return the plan
	Only     api.RestorePart // restore only the selected item
}

// Restore restores a file of Backup, which holds no content, or imports a state export of IPFS
// Cluster. A peer of a release before 0.4 refuses DryRun and Only with the status 404.
func (c *Client) Restore(ctx context.Context, file io.Reader,
	o RestoreOptions) (api.Restored, error) {
	// Releases before 0.4 ignore unknown parameters and would restore everything. They do not have
	// these routes.
	pattern := "POST /restore"
	switch {
	case o.DryRun:
		pattern += "/plan"
	case !o.Only.IsZero():
		pattern += "/part"
	}
	return call[api.Restored](ctx, c, o.addTo(route(pattern)).withBody(file))
}

// addTo adds the options to the query of a request.
func (o RestoreOptions) addTo(r *request) *request {
	return r.flag("force", o.Force).flag("pins-only", o.PinsOnly).flag("dry-run", o.DryRun).
		param("name", o.Only.Name).param("bucket", o.Only.Bucket).param("pin", o.Only.Pin)
}
