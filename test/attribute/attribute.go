// Package attribute has the figures that tests report to the runner, as attributes of a test.
package attribute

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

// The keys of the attributes.
const (
	// ProcessorTime has a duration, which a test's processes have used. The values add up.
	ProcessorTime = "processor-time"
	// LongWait has the percentage of its limit that a wait has used, and the wait's place.
	LongWait = "long-wait"
)

// ReportWait reports a successful wait if it has used over a quarter of its limit. A wait near its
// limit will fail on a slower machine.
func ReportWait(t testing.TB, waited, limit time.Duration) {
	if limit > 0 && waited > limit/4 {
		t.Attr(LongWait, fmt.Sprintf("%d %s", 100*waited/limit, placeInTest()))
	}
}

// placeInTest returns the file and line of the nearest caller in a test file.
func placeInTest() string {
	for skip := 0; ; skip++ {
		_, file, line, ok := runtime.Caller(skip)
		if !ok {
			return "a helper"
		}
		if strings.HasSuffix(file, "_test.go") {
			return fmt.Sprintf("%s:%d", filepath.Base(file), line)
		}
	}
}
