// Package accounts has the credentials, accounts and sessions, and the guard that enforces the rows
// of proxy/access. Credentials are replicated values, so all peers share them.
//
// Promise: once a credential exists, every request needs one with the right scope. Once a
// revocation is acknowledged, all peers refuse the credential and soon cancel its running requests.
// Endless requests, such as streams, are also cancelled when it expires. No secret is stored,
// logged or passed to a handler. Pins count toward their account's quota.
//
// Not promised: other running requests may outlive the expiry of their credential.
//
// Start reading at [Guard.Wrap]. [Registry] explains how a check sees every revocation without a
// round trip.
package accounts
