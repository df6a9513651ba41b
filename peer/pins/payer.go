package pins

import (
	"context"
	"errors"

	"github.com/underlay/underlay/consensus"
)

// wrongPayer reports that a change must be charged to another account.
type wrongPayer struct{ want consensus.Owner }

func (wrongPayer) Error() string { return "the resource has just been handed over; try again" }

// CheckPayer returns an error unless the payer of ctx is the given owner of a resource. A decision
// returns that error to FollowPayer or Keep. Its commit must depend on the record of the owner.
func CheckPayer(ctx context.Context, owner consensus.Owner) error {
	if consensus.PayerOf(ctx).Name != owner.Name {
		return wrongPayer{owner}
	}
	return nil
}

// FollowPayer calls commit. After an error of CheckPayer it calls it again with the right payer.
func FollowPayer(ctx context.Context, commit func(context.Context) error) error {
	for {
		err := commit(ctx)
		payer, wrong := errors.AsType[wrongPayer](err)
		if !wrong {
			return err
		}
		ctx = consensus.WithPayer(ctx, payer.want)
	}
}
