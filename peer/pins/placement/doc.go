// Package placement decides which members hold a pin. [Next] is the only function that does so, for
// new pins and for existing ones. It knows copies, zones, bytes and health.
//
// Promise: Next is pure, and depends only on its arguments. While the members stay as they are, its
// steps come to an end.
//
// Not promised: that a step is safe at once. Package mover drops a holder only after the others
// have confirmed their copies.
//
// Start reading at [Next]; choose.go compares the members, and balance.go evens out their disks.
package placement
