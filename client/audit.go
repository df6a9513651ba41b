package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"

	wire "github.com/underlay/underlay/api"
)

// AuditLog returns the entries of the audit log that a query selects, oldest first.
func (c *Client) AuditLog(ctx context.Context, q wire.AuditQuery) ([]wire.AuditEntry, error) {
	query := url.Values{"since": {q.Since}, "no-pins": {strconv.FormatBool(q.NoPins)}}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	body, err := c.open(ctx, http.MethodGet, "/audit", query)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var all []wire.AuditEntry
	for lines := json.NewDecoder(body); ; {
		var e wire.AuditEntry
		if err := lines.Decode(&e); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return all, fmt.Errorf("read the audit log: %w", err)
		}
		all = append(all, e)
	}
}
