//go:build !linux

package blockfiles

import (
	"errors"
	"os"
)

// punchHole is not supported here. The space becomes free with the whole file.
func punchHole(*os.File, int64, int64) error { return errors.ErrUnsupported }
