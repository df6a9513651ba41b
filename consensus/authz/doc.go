// Package authz is the access control for everything that accounts own. It says for whom a request
// acts, and what that account may see and change.
//
// Its promises:
//
//   - [Owner.May] is the only rule for pins, claims, keys, files and events, in all APIs.
//   - A context without an owner has no rights.
//
// It does not check credentials or scopes. Package accounts does that by the rows of package
// access, and then puts the owner into the request's context.
//
// Its nouns:
//
//   - The owner of a context is the account that a request acts for. The operator is an owner too.
//   - The actor is the account that events and the audit log name. It is usually the owner.
//   - An action is the request's entry in the audit log.
//
// Start with permissions.go.
package authz
