// Package syncs has small tools for goroutines, all of which end with a context or never block:
// sleeping and backing off, sending, waking, running in parallel, growing a stack, and a gate for
// shutdowns.
package syncs
