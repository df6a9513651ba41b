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
	Unknown Number = 0
	// Finishing (release 0.5) added this number, the record of a finished upgrade, and requirements in
	// log entries (see pinset.RequireOp).
	Finishing Number = 2
	// Keepalive (release 0.6) added pings on idle connections, and exempts members from the node's
	// address filters. It needs no guard values to detect concurrent changes, and knows mirrors and
	// published lists.
	Keepalive Number = 3
	// DiskHealth (release 0.7) added the state of the disks to hellos, restores that only add missing
	// claims, and sealed batches in backups.
	DiskHealth Number = 4
	// SavedStops (release 0.8) trusts a clean stop only if all databases were saved.
	SavedStops Number = 5
)

const (
	// Current is the number of this program, and CurrentRelease names its release.
	Current, CurrentRelease = SavedStops, "0.8"
	// Previous is the lowest number that forms a cluster with this program, and PreviousRelease
	// names its release.
	Previous, PreviousRelease = DiskHealth, "0.7"
)
