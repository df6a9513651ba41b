package fuzztest

import (
	"fmt"
	"reflect"
	"testing"
)

func TestMutantsAreVariedAndRepeatable(t *testing.T) {
	input := []any{"a line of text", []byte("some bytes")}
	first, distinct := mutants(input, 100), make(map[string]bool)
	for _, mutant := range first {
		distinct[fmt.Sprint(mutant...)] = true
	}
	if len(distinct) < 90 {
		t.Errorf("%d of 100 mutants differ, want at least 90", len(distinct))
	}
	if !reflect.DeepEqual(first, mutants(input, 100)) {
		t.Error("a second call returns other mutants")
	}
	if got := string(input[1].([]byte)); got != "some bytes" {
		t.Errorf("the seed input has become %q", got)
	}
}
