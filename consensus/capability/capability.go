// Package capability numbers the abilities of a member, and records up to which number the cluster
// has finished its upgrade.
//
// Promise: once [Finished] reports true for a number, no member with a lower one is admitted. Only
// then may code write anything that such a member cannot read.
//
// Not promised: anything before that. Any member may go back to the previous release.
//
// Start reading at the list of numbers. Package members compares them, and finishes an upgrade.
package capability

// Number says which messages and stored values a member understands. Each number includes the lower
// ones. It travels in the member's hello and in its record.
type Number int

// The list of numbers. Add one for each change that other members must know about, and raise
// Current. Never change the meaning of a released number.
const (
	// Unknown is the number of a release before 0.5, and of a member that nobody has heard from.
	// Releases 0.5 to 0.7 have the numbers 2 to 4.
	Unknown Number = 0
	// Release08 added cold packs, and trusts a clean stop only if all databases were saved.
	Release08 Number = 5
	// Release09 is the number of everything that release 0.9 adds and a member of 0.8 must not get.
	Release09 Number = 6
)

const (
	// Current is the number of this program, and CurrentRelease names its release.
	Current, CurrentRelease = Release09, "0.9"
	// Previous is the lowest number that forms a cluster with this program, and PreviousRelease
	// names its release.
	Previous, PreviousRelease = Release08, "0.8"
)
