package testkit

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"
)

// FaultMode reports whether the long form of the tests runs: UNDERLAY_FAULT=1, as in make fault.
func FaultMode() bool { return os.Getenv("UNDERLAY_FAULT") == "1" }

// Scaled returns the size of an input: usual, or fault in fault mode.
func Scaled[T any](usual, fault T) T {
	if FaultMode() {
		return fault
	}
	return usual
}

// Seeds returns the range of seeds that a randomized test runs. Usually that is a fixed range of
// length usual, and with -short only its first seed. In fault mode it is a new range of length
// fault. UNDERLAY_SEED selects a single seed.
func Seeds(t testing.TB, usual, fault uint64) (first, count uint64) {
	t.Helper()
	switch seed, given := givenSeed(t); {
	case given:
		return seed, 1
	case FaultMode():
		return uint64(time.Now().Unix()) * 10000, fault
	case testing.Short():
		return 1, 1
	}
	return 1, usual
}

// Seed returns the seed of a randomized test: usually a fixed one, so that a commit always gets the
// same verdict, and in fault mode a new one. UNDERLAY_SEED overrides both. Seed logs how to reuse
// the seed.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed, given := givenSeed(t)
	if !given {
		seed = Scaled(1, rand.Uint64())
	}
	t.Logf("replay with UNDERLAY_SEED=%d", seed)
	return seed
}

func givenSeed(t testing.TB) (seed uint64, given bool) {
	t.Helper()
	text := os.Getenv("UNDERLAY_SEED")
	if text == "" {
		return 0, false
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("UNDERLAY_SEED: %v", err)
	}
	return seed, true
}
