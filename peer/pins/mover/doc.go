// Package mover is the leader task that gives all pins the holders that placement.Next chooses. It
// replaces lost holders, drains members, applies new numbers of copies, separates zones and levels
// the disks.
//
// Promise: it drops a holder that has a pin only after the minimum number of others have confirmed
// theirs, and only if the pin has not changed since. Its only lasting state is the pinset, so a new
// leader resumes its work. A transfer that was cut short has left one holder too many, which the
// next round drops.
//
// Promise: it balances only on figures that the members have measured since its last transfers.
//
// Not promised: that it finds work at once. It reads all pins when members or the policy change,
// and otherwise at growing intervals.
//
// Start reading at [Mover.Step]. A round first counts its work (summary.go), then begins transfers
// (round.go) and ends them (pending.go).
package mover
