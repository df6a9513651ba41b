package itest

import (
	"fmt"
	"math"
	"testing"

	"github.com/anishathalye/porcupine"
)

// linearKind is a kind of request in a recorded history.
type linearKind int

const (
	linearPin linearKind = iota
	linearUnpin
	linearRead
)

func (k linearKind) String() string { return [...]string{"pin", "unpin", "read"}[k] }

// linearInput is a request about one CID. Every pin has another name, so a read identifies the pin
// that it saw.
type linearInput struct {
	kind      linearKind
	cid, name string
}

// linearOutput is its response.
type linearOutput struct {
	outcome outcome
	name    string // of the pin that was read
}

// linearModel describes the correct responses about one CID's pin. The state is the pin's name, or
// "" without a pin.
//
// A write with an unknown outcome may take effect at any time after its call, or never, so it
// returns at the end of time, and is legal in every state.
func linearModel() porcupine.Model {
	return porcupine.Model{
		Partition: partitionByCID,
		Init:      func() any { return "" },
		Step: func(state, input, output any) (bool, any) {
			return linearStep(state.(string), input.(linearInput), output.(linearOutput))
		},
		DescribeOperation: func(input, output any) string {
			in, out := input.(linearInput), output.(linearOutput)
			return fmt.Sprintf("%s %s: %s %s", in.kind, in.name, out.outcome, out.name)
		},
	}
}

func linearStep(state string, in linearInput, out linearOutput) (legal bool, next string) {
	switch in.kind {
	case linearPin:
		return out.outcome != absent, in.name
	case linearUnpin:
		legal = out.outcome == unknown || (out.outcome == done) == (state != "")
		return legal, ""
	default:
		return state == out.name, state // out.name is "" when the pin was absent
	}
}

func partitionByCID(history []porcupine.Operation) [][]porcupine.Operation {
	byCID := make(map[string][]porcupine.Operation)
	for _, op := range history {
		cid := op.Input.(linearInput).cid
		byCID[cid] = append(byCID[cid], op)
	}
	parts := make([][]porcupine.Operation, 0, len(byCID))
	for _, part := range byCID {
		parts = append(parts, part)
	}
	return parts
}

// linearOperation records a request of a history, with times in nanoseconds. informative is false
// for requests that prove nothing: reads with an unknown outcome, and requests that were never
// sent.
func linearOperation(client int, in linearInput, out linearOutput, called,
	returned int64) (op porcupine.Operation, informative bool) {
	if out.outcome == unsent || (out.outcome == unknown && in.kind == linearRead) {
		return op, false
	}
	if out.outcome == unknown {
		returned = math.MaxInt64
	}
	return porcupine.Operation{ClientId: client, Input: in, Output: out, Call: called,
		Return: returned}, true
}

// Tests the model itself, because a model that accepts every history would prove nothing.
func TestLinearModel(t *testing.T) {
	const c = "a CID"
	pin := func(name string) linearInput { return linearInput{linearPin, c, name} }
	unpin, read := linearInput{linearUnpin, c, ""}, linearInput{linearRead, c, ""}
	type step struct {
		in             linearInput
		out            linearOutput
		call, returned int64
	}
	for _, test := range []struct {
		name  string
		steps []step
		want  bool
	}{
		{"read what was pinned", []step{{pin("a"), linearOutput{}, 0, 1},
			{read, linearOutput{name: "a"}, 2, 3}}, true},
		{"lost write", []step{{pin("a"), linearOutput{}, 0, 1}, {read, linearOutput{outcome: absent}, 2,
			3}}, false},
		{"stale read", []step{{pin("a"), linearOutput{}, 0, 1}, {pin("b"), linearOutput{}, 2, 3},
			{read, linearOutput{name: "a"}, 4, 5}}, false},
		{"concurrent", []step{{pin("a"), linearOutput{}, 0, 9}, {read, linearOutput{outcome: absent}, 1,
			2}, {read, linearOutput{name: "a"}, 3, 4}}, true},
		{"read goes back", []step{{pin("a"), linearOutput{}, 0, 9}, {read, linearOutput{name: "a"}, 1, 2},
			{read, linearOutput{outcome: absent}, 3, 4}}, false},
		{"unknown pin seen", []step{{pin("a"), linearOutput{outcome: unknown}, 0, 1},
			{read, linearOutput{name: "a"}, 8, 9}}, true},
		{"unknown pin not seen", []step{{pin("a"), linearOutput{outcome: unknown}, 0, 1},
			{read, linearOutput{outcome: absent}, 8, 9}}, true},
		{"unknown pin applied twice", []step{
			{pin("a"), linearOutput{outcome: unknown}, 0, 1}, {read, linearOutput{name: "a"}, 2, 3},
			{unpin, linearOutput{}, 4, 5}, {read, linearOutput{name: "a"}, 6, 7},
		}, false},
		{"unpin of nothing", []step{{unpin, linearOutput{}, 0, 1}}, false},
		{"two unpins succeed", []step{{pin("a"), linearOutput{}, 0, 1}, {unpin, linearOutput{}, 2, 5},
			{unpin, linearOutput{}, 2, 5}}, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			var history []porcupine.Operation
			for i, s := range test.steps {
				if op, informative := linearOperation(i, s.in, s.out, s.call, s.returned); informative {
					history = append(history, op)
				}
			}
			if got := porcupine.CheckOperations(linearModel(), history); got != test.want {
				t.Errorf("linearizable: %t, want %t", got, test.want)
			}
		})
	}
}
