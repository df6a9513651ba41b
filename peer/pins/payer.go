package pins

import (
	"errors"

	"github.com/underlay/underlay/consensus/authz"
)

// wrongPayer reports that a change must be charged to another account.
type wrongPayer struct{ want authz.Owner }

func (wrongPayer) Error() string { return "the resource has just been handed over; try again" }

// CheckPayer returns an error unless the payer of a commit is the owner of a resource. A decision
// returns that error to FollowPayer or StoreAndClaim. Its commit must depend on the record of the
// owner.
func CheckPayer(payer, owner authz.Owner) error {
	if payer.Name != owner.Name {
		return wrongPayer{owner}
	}
	return nil
}

// FollowPayer calls commit. After an error of CheckPayer it calls it again with the right payer.
func FollowPayer(payer authz.Owner, commit func(payer authz.Owner) error) error {
	for {
		err := commit(payer)
		wrong, ok := errors.AsType[wrongPayer](err)
		if !ok {
			return err
		}
		payer = wrong.want
	}
}
