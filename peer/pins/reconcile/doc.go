// Package reconcile makes a node's local pins follow the replicated pinset.
//
// Promise: every difference between the pinset and the local pins is reconciled: immediately after
// a change, after a scan at start, and again after a failure. It reads only this peer's applied
// state, so it may act on old data for a moment, and corrects that with the next change. It gives
// up the copy of an existing pin only after enough holders have confirmed theirs, see surplus.go.
//
// An attempt first asks only the members. If none has some block, the pin is *unavailable*, and
// waits in a lane for a *search* of the wider network. No other work waits for searches.
//
// Start reading at reconcile.go. unavailable.go, lane.go and probe.go handle unavailable pins.
// retry.go ends their waits early. tracker.go shows the same data as the pin tracker of IPFS
// Cluster. node.go has the interfaces for the IPFS node and its local pins.
package reconcile
