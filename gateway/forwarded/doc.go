// Package forwarded determines the client, host and scheme of a request behind load balancers.
//
// Clients cannot forge them with X-Forwarded-For, X-Forwarded-Host, X-Forwarded-Proto or Forwarded.
// These headers count only on connections from configured proxies, and only those that the proxies
// set themselves. All others are removed before any other handler sees the request.
//
// This protection fails if a proxy is trusted to set a header that it merely passes through.
//
// Start reading at New.
package forwarded
