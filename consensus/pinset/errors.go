package pinset

import (
	"errors"

	"github.com/underlay/underlay/internal/disk"
)

var (
	// ErrClosed: the state is closed or closing.
	ErrClosed = errors.New("consensus is closed")
	// ErrInvalid: an operation or query cannot be represented. Nothing was
	// changed.
	ErrInvalid = errors.New("invalid operation")
	// ErrCorrupt: stored or received bytes fail their checks.
	ErrCorrupt = disk.ErrCorrupt
	// ErrDiverged: this peer holds changes unknown to the cluster, because other peers' disks were
	// rolled back.
	ErrDiverged = errors.New("this peer holds changes that the cluster does not know")
	// ErrConflict is the result of an operation whose condition fails.
	ErrConflict = errors.New("changed by another request meanwhile")
	// ErrNotApplied: the operation had no effect, because another operation of the same atomic call
	// failed.
	ErrNotApplied = errors.New("not applied, because another operation of the same call failed")
	// ErrOverPins is the result of a pin that exceeds its account's pin quota.
	ErrOverPins = errors.New("the account has reached its number of pins")
	// ErrOverBytes is the result of a pin that exceeds its account's byte quota.
	ErrOverBytes = errors.New("the pin exceeds the account's number of bytes")
)
