package disk

import (
	"errors"
	"fmt"
	"syscall"
)

// This file distinguishes damaged files from files that cannot be read at the moment.
//
// A peer abandons damaged files and gets their content elsewhere. An error therefore counts as
// damage only if a retry cannot succeed. Missing permissions, a full disk or too many open files do
// not mean that the content is damaged.

var (
	// ErrCorrupt: stored or received bytes fail their checks.
	ErrCorrupt = errors.New("damaged data")
	// ErrVersion: the bytes are valid, but in a format that this program does not know.
	ErrVersion = errors.New("written by another version of this program")
)

// CorruptionOf wraps a file open or read error in ErrCorrupt if it indicates damage.
func CorruptionOf(err error) error {
	var refused syscall.Errno
	switch {
	case err == nil, errors.Is(err, ErrCorrupt), errors.Is(err, ErrVersion):
		return err
	case errors.As(err, &refused) && refused != syscall.ENOENT && refused != syscall.EIO:
		return err
	}
	return fmt.Errorf("%w: %w", ErrCorrupt, err)
}
