// Package reconcile makes a node's local pins follow the replicated pinset.
//
// Promise: every difference between the pinset and the local pins is reconciled: immediately after
// a change, after a scan at start, and again after a failure. It reads only this peer's applied
// state, so it may act on old data for a moment, and corrects that with the next change. It gives
// up the copy of an existing pin only after enough holders have confirmed theirs, see surplus.go.
//
// Start reading at reconcile.go. tracker.go shows the same data as the pin tracker of IPFS Cluster.
package reconcile
