//go:build !linux

package bench

import (
	"errors"
	"os"
)

var errNoPageCache = errors.New("measuring the page cache needs Linux")

func dropPages(*os.File) error { return errNoPageCache }

func cachedPages(string) ([]byte, error) { return nil, errNoPageCache }
