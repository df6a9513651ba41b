// Package clock gives a program a wrong wall clock, for tests on linux/amd64. The file in
// CLOCK_FILE has the error in seconds, and may change while the program runs.
//
// Go reads clocks through a pointer to the kernel's clock_gettime, so libfaketime has no effect.
// This package replaces the pointer. Link with -checklinkname=0.
package clock

import (
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// The assembly code uses these.
var (
	kernel uintptr
	shift  atomic.Int64
)

func intercept()

// Follow applies the file until the program ends.
func Follow() {
	read := func() {
		text, _ := os.ReadFile(os.Getenv("CLOCK_FILE")) // without it the clock is right
		seconds, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
		shift.Store(seconds)
	}
	read()
	intercept()
	go func() {
		for range time.Tick(100 * time.Millisecond) {
			read()
		}
	}()
}
