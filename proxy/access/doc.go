// Package access authorizes requests to the private APIs. A table lists the scope that each route
// and command needs. Credentials are replicated values, so all peers share them.
//
// Promise: once a credential exists, every request needs one with the right scope. When a
// revocation is acknowledged, all peers refuse the credential, and its running requests end soon
// afterwards. Endless requests also end when their credential expires. No secret is stored, logged
// or passed to a handler. Pins count towards the quota of their credential.
//
// Not promised: other running requests may outlive the expiry of their credential.
//
// Start reading at [Guard.Wrap]. [Registry] explains how a check misses no revocation and yet needs
// no round trip.
package access
