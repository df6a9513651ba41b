// Package rpc serves the IPFS RPC API under /api/v0/ for the whole cluster.
//
// It runs kubo's own commands, so parameters, output, errors and safety checks are kubo's. They run
// on copies of the embedded node whose pins, keys, files and settings are those of the cluster.
// Commands that read local blocks also see the blocks of the other peers. The response to a request
// that pins waits until enough peers hold the pin.
//
// Package access authorizes requests before they get here.
//
// Start reading at table.go, which lists how each command runs, then rpc.go and pinner.go, and
// blocks.go for the other peers.
package rpc
