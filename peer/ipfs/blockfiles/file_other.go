//go:build !linux

package blockfiles

import (
	"errors"
	"os"
)

// punchHole is not supported here. The space is freed when the whole file is deleted.
func punchHole(*os.File, int64, int64) error { return errors.ErrUnsupported }
