// Package sim simulates a peer's network and disks in memory, with faults that a test controls. It
// waits only on timers and channels, so that it runs in the virtual time of testing/synctest.
//
// It has the guarantees of the real world. A stream delivers bytes in order or breaks. An
// acknowledged log entry survives a crash; everything else on a disk may be lost. It does not model
// bandwidth, nor disks that acknowledge writes without making them.
//
// Start with network.go for faults of the network, disk.go for crashes.
package sim
