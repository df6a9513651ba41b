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
// ones. It travels in the member's greeting and in its record.
type Number int

// The list of numbers. Add one for each change that other members must know about, and raise
// Current. Never change the meaning of a released number.
const (
	// Unknown is the number of a release before 0.4, and of a member that nobody has heard from.
	Unknown Number = 0
	// Privacy (release 0.4) added private objects, limited S3 keys, editors of names, the mover,
	// edges, leases on names and denials, and backups with content.
	Privacy Number = 1
	// Finishing (release 0.5) added this number, the record of a finished upgrade, and requirements in
	// log entries (see consensus.MayRequire).
	Finishing Number = 2
)

const (
	// Current is the number of this program, and CurrentRelease names its release.
	Current, CurrentRelease = Finishing, "0.5"
	// Previous is the lowest number that forms a cluster with this program, and PreviousRelease
	// names its release.
	Previous, PreviousRelease = Privacy, "0.4"
)

// Of returns the number of a greeting or a member's record. Release 0.4 sends no number, but it is
// the first release that sets the field Privacy. No other code infers a release from a field.
func Of(sent Number, privacy bool) Number {
	if sent == Unknown && privacy {
		return Privacy
	}
	return sent
}
