// Package fuzztest gives fuzz targets random inputs that are the same in every run.
//
// The inputs of `go test -fuzz` depend on timing, so it may find an old fault in the check of an
// unrelated commit. `make test-more` therefore runs fixed mutants of each seed input instead.
package fuzztest

import (
	"fmt"
	"hash/crc64"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
)

// Add adds a seed input to a fuzz target, as f.Add does. If UNDERLAY_MUTANTS has a number, Add also
// adds so many mutants of the input.
func Add(f *testing.F, input ...any) {
	f.Helper()
	f.Add(input...)
	text := os.Getenv("UNDERLAY_MUTANTS")
	if text == "" {
		return
	}
	count, err := strconv.Atoi(text)
	if err != nil {
		f.Fatalf("UNDERLAY_MUTANTS: %v", err)
	}
	for _, mutant := range mutants(input, count) {
		f.Add(mutant...)
	}
}

// mutants returns changed copies of an input, which depend only on the input. It changes strings
// and byte slices.
func mutants(input []any, count int) (all [][]any) {
	sum := crc64.Checksum(fmt.Append(nil, input...), crc64.MakeTable(crc64.ISO))
	random := rand.New(rand.NewPCG(sum, 0))
	for range count {
		mutant := slices.Clone(input)
		for range 1 + random.IntN(4) {
			i := random.IntN(len(mutant))
			switch value := mutant[i].(type) {
			case string:
				mutant[i] = string(mutate(random, []byte(value)))
			case []byte:
				mutant[i] = mutate(random, value)
			}
		}
		all = append(all, mutant)
	}
	return all
}

// mutate returns a copy of data with one random change.
func mutate(random *rand.Rand, data []byte) []byte {
	const special = "\x00\x01\x7f\x80\xff\r\n \"#%*,-./09:=[\\]{}"
	from := random.IntN(len(data) + 1)
	to := min(from+1+random.IntN(8), len(data))
	oneByte := []byte{byte(random.Uint32())}
	if random.IntN(2) == 0 {
		oneByte[0] = special[random.IntN(len(special))]
	}
	switch random.IntN(5) {
	case 0: // cut off
		return slices.Clone(data[:from])
	case 1: // remove a part
		return slices.Concat(data[:from], data[to:])
	case 2: // repeat a part
		return slices.Concat(data[:to], data[from:])
	case 3: // insert a byte
		return slices.Concat(data[:from], oneByte, data[from:])
	default: // replace a byte
		return slices.Concat(data[:from], oneByte, data[min(from+1, len(data)):])
	}
}
