// Package stack saves short-lived goroutines the cost of growing their stacks.
package stack

// frameBytes makes a new goroutine's stack grow to 16 KiB, which a lookup in Pebble needs.
const frameBytes = 12 << 10

// Grow enlarges the stack of a goroutine that has just started. Growing visits every frame, so it
// is cheap now, and would otherwise happen several times deep in a library.
//
//go:noinline
func Grow() {
	var frame [frameBytes]byte
	keep(&frame)
}

//go:noinline
func keep(*[frameBytes]byte) {}
