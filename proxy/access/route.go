package access

import (
	"github.com/underlay/underlay/proxy/fault"
)

// Route is a route of the private APIs. It has a row, a handler, or both.
type Route struct {
	Pattern string // method and path, such as "GET /names/{name}"
	// Row is zero if the row of a wider pattern covers the route.
	Row Row
	// Handle is nil if the route only brings its row.
	Handle fault.Handler
	// Forwarded routes are also served to other members, which have authorized the request.
	Forwarded bool
}

// Row is an entry of the access table: the scopes and audit rules of a route or command.
type Row struct {
	Needs Scopes
	On    string // the subject, for the access matrix in the manual
	Does  string // side effects on the network or machine, for that matrix; empty: none

	// Shared rows return or change the data of all accounts, so tenants cannot use them. Other rows
	// return no account data, return only content that the caller names, or check authz.Owner.May.
	Shared bool
	// Audited requests get an entry of their own in the audit log when they commit. Changes of pins
	// are logged in any case.
	Audited bool
	// Frequent marks audited requests that come in large numbers, see authz.Action.
	Frequent bool
	// Local requests need none of the cluster's state, so a peer serves them before it has joined.
	Local bool

	// Adds is set by [Table.Row] for a request that adds content, which pins it.
	Adds bool
}

// Values of Row.Does.
const (
	QueriesNetwork = "asks the IPFS network"
	Dials          = "connects to a given address"
	CallsHosts     = "connects to given hosts"
	ReadsFiles     = "reads files of its machine"
	WritesSettings = "writes settings"
)

// For returns routes that bring this row for patterns of http.ServeMux, and have no handlers.
func (r Row) For(patterns ...string) []Route {
	routes := make([]Route, len(patterns))
	for i, pattern := range patterns {
		routes[i] = Route{Pattern: pattern, Row: r}
	}
	return routes
}
