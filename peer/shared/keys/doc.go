// Package keys keeps the private keys with which a cluster publishes names. All peers share one
// keystore, and one key called self. Tenants have names and a self of their own (tenant.go). The
// keys are sealed replicated values.
//
// Promise: a change through any peer is visible on all peers when the call returns. A rename never
// loses a key. No file of a peer contains an unsealed key.
//
// Not promised: the keystore directory of the embedded node is not shared. It belongs to that node.
//
// Start reading at keys.go, then keystore.go, which kubo's commands use.
package keys
