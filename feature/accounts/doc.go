// Package accounts has the credentials, accounts and sessions, and the guard that enforces the
// table of proxy/access. A row of that table has the scopes that one route needs. Credentials are
// replicated values, so all peers share them.
//
// A credential is a token, a user with a password, a person who signs in with OpenID Connect, or an
// S3 key. It belongs to an account, which owns resources and has a quota. Tenants are accounts that
// cannot see each other's resources. The registry is a peer's cache of all these records, and a
// snapshot is an immutable copy of them. The guard checks each request against it.
//
// An issued token is a short-lived token that acts for a parent credential. A refusal is an error
// with an HTTP status, and a dialect writes it in the format of one API. In the code for OpenID
// Connect, a claim is a provider's statement about a person, and not a claim on a pin. A planted
// cookie is one that another page has set under the name of the console's cookie.
//
// Other terms:
//   - A session is a browser's sign-in to the console, which a cookie proves.
//   - The provider is the OpenID Connect server, and the issuer is its URL. UserInfo is its
//     endpoint for claims. Dex, Entra, Keycloak and Okta are such providers.
//   - A gateway key only opens the public gateway. It has a name, but no account and no scopes.
//   - An edit is the set of changes to credentials and accounts that one commit makes.
//   - Tenancy is the mode in which accounts are tenants. The tenancy record says who turned it on.
//   - A kubo authorization, or kubo user, is an entry of kubo's setting API.Authorizations.
//   - A stale read uses this peer's own state, and does not query the leader.
//
// Promise: once a credential exists, every request needs one with the right scope. Once a
// revocation is acknowledged, all peers refuse the credential and soon cancel its running requests.
// Endless requests, such as streams, are also cancelled when it expires. No secret is stored in
// clear, logged or passed to a handler. Pins count toward their account's quota.
//
// Not promised: other running requests may outlive the expiry of their credential.
//
// Start reading at [Guard.Wrap]. [Registry] explains how a check sees every revocation without a
// round trip.
package accounts
