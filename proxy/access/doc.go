// Package access describes the routes of the private APIs: the scopes that each one needs, whether
// it is audited, and which web pages may call it.
//
// Promise: a route without a row needs the scope admin, and a peer with such a route does not
// start.
//
// Not promised: enforcement. The guard in feature/accounts identifies callers and applies the rows.
//
// Start reading at [Route], then at table.go, which has the rows of the core. Each feature brings
// its own. origin.go protects the APIs from the pages of other websites.
package access
