package pinmerge_test

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/test/testkit/pintest"
)

type pin = clusterapi.Pin

// A rule says where each field of a merge's result comes from. Each string lists names of fields.
type rule struct {
	merge  func(a, b pin) pin
	a, b   string
	both   string // a list or a map with the items of a, and then those of b
	absent string // zero
}

// Groups of fields.
const (
	copies = " ReplicationFactorMin ReplicationFactorMax "
	labels = " Name Metadata "
	// notOptions are the fields of a pin that are no options.
	notOptions = " Cid Type Allocations MaxDepth Reference Timestamp "
)

// bare returns p without the options that a merge may fill in.
func bare(p pin) pin {
	p.PinOptions = clusterapi.PinOptions{Mode: p.Mode, ExpireAt: p.ExpireAt}
	return p
}

// withOptions returns p with other options.
func withOptions(p pin, o clusterapi.PinOptions) pin {
	p.PinOptions = o
	return p
}

// rules has every merge. The pin b has more copies than a, and expires later.
func rules() map[string]rule {
	return map[string]rule{
		"Strictest": {merge: pinmerge.Strictest, b: copies + "ExpireAt", both: "UserAllocations Origins",
			a: notOptions + labels + "Mode ShardSize PinUpdate"},
		"Add": {merge: pinmerge.Add, b: copies + "ExpireAt", both: "UserAllocations Origins Metadata",
			a: notOptions + "Name Mode ShardSize PinUpdate"},
		"Add, without options": {merge: func(a, b pin) pin { return pinmerge.Add(bare(a), b) },
			a: notOptions + "Mode", b: copies + labels + "ExpireAt UserAllocations Origins",
			absent: "ShardSize PinUpdate"},
		"AddToOthers": {merge: func(a, b pin) pin { return pinmerge.AddToOthers(recursive(a), b) },
			a: "Cid Type Allocations Reference Timestamp ExpireAt MaxDepth", b: labels,
			absent: copies + "Mode ShardSize UserAllocations Origins PinUpdate"},
		"Update": {merge: func(a, b pin) pin { return pinmerge.Update(a, b, time.Unix(1, 0)) },
			b: "Cid PinUpdate Name ExpireAt", a: copies + "Type Allocations MaxDepth Reference " +
				"Timestamp Mode ShardSize UserAllocations Metadata Origins"},
		"Repin": {b: "Name Mode", absent: "ExpireAt PinUpdate",
			a: notOptions + copies + "ShardSize UserAllocations Metadata Origins",
			merge: func(a, b pin) pin {
				return withOptions(a, pinmerge.Repin(a.PinOptions, b.Name, b.Mode))
			}},
		"Amend": {merge: func(a, b pin) pin { return amended(a, b) }, both: "Metadata",
			b: copies + "Name Mode ShardSize UserAllocations ExpireAt Origins", a: notOptions,
			absent: "PinUpdate"},
		"Amend, without options": {merge: func(a, _ pin) pin { return amended(a, pin{}) },
			a:      notOptions + copies + labels + "UserAllocations ExpireAt Origins",
			absent: "Mode ShardSize PinUpdate"},
		"Amend, with resets": {a: notOptions + "Metadata Origins",
			absent: copies + "Name Mode ShardSize UserAllocations ExpireAt PinUpdate",
			merge:  func(a, _ pin) pin { return amended(a, pin{}, "name", "expiry", "copies", "peers") }},
		"Complete": {merge: func(a, b pin) pin { return first(pinmerge.Complete(a, b, a)) },
			a: notOptions + copies + labels + "Mode ShardSize UserAllocations ExpireAt PinUpdate Origins"},
		"Complete, without options": {a: notOptions + "Mode ExpireAt", b: copies + labels + "Origins",
			absent: "ShardSize UserAllocations PinUpdate",
			merge:  func(a, b pin) pin { return first(pinmerge.Complete(bare(a), b, a)) }},
		"MakeRecursive": {merge: func(a, b pin) pin { return pinmerge.MakeRecursive(a, b, a) },
			b:    notOptions + copies + labels + "Mode ShardSize ExpireAt PinUpdate",
			both: "UserAllocations Origins"},
		"MakeRecursive, without options": {absent: "ShardSize PinUpdate",
			a: copies + labels + "UserAllocations Origins", b: notOptions + "Mode ExpireAt",
			merge: func(a, b pin) pin { return pinmerge.MakeRecursive(a, bare(b), a) }},
		"Mask": {merge: pinmerge.Mask, b: labels + "Origins PinUpdate",
			a: notOptions + copies + "Mode ShardSize UserAllocations ExpireAt"},
		"Export": {merge: func(a, _ pin) pin { return withOptions(a, pinmerge.Export(a.PinOptions)) },
			a:      notOptions + labels + "Mode ExpireAt",
			absent: copies + "ShardSize UserAllocations PinUpdate Origins"},
		"Import": {merge: func(a, _ pin) pin { return withOptions(a, pinmerge.Import(a.PinOptions)) },
			a:      notOptions + copies + labels + "Mode ShardSize ExpireAt Origins",
			absent: "UserAllocations PinUpdate"},
	}
}

func amended(old, given pin, reset ...string) pin {
	return withOptions(old, pinmerge.Amend(old.PinOptions, given.PinOptions, reset))
}

func first(p pin, _ bool) pin { return p }

// recursive returns p as a recursive pin without other options than its expiry.
func recursive(p pin) pin { return withOptions(p, clusterapi.PinOptions{ExpireAt: p.ExpireAt}) }

func TestEveryFieldHasARuleInEveryMerge(t *testing.T) {
	for name, r := range rules() {
		t.Run(name, func(t *testing.T) {
			a, b := pintest.Filled(t, 1), pintest.Filled(t, 2)
			merged := r.merge(a, b)
			if !reflect.DeepEqual([]pin{a, b}, []pin{pintest.Filled(t, 1), pintest.Filled(t, 2)}) {
				t.Error("the merge has changed an argument")
			}
			for _, field := range pintest.Fields() {
				want, found := r.expect(field, a, b)
				if got := pintest.Field(merged, field); !found {
					t.Errorf("%s has no rule; decide in merge.go where it comes from, and list it here", field)
				} else if !reflect.DeepEqual(got, want) {
					t.Errorf("%s is %v, want %v", field, got, want)
				}
			}
		})
	}
}

// expect returns the value that the rule gives a field.
func (r rule) expect(field string, a, b pin) (want any, found bool) {
	in := func(list string) bool { return slices.Contains(strings.Fields(list), field) }
	switch {
	case in(r.a):
		return pintest.Field(a, field), true
	case in(r.b):
		return pintest.Field(b, field), true
	case in(r.both):
		return join(pintest.Field(a, field), pintest.Field(b, field)), true
	}
	return pintest.Field(pin{}, field), in(r.absent)
}

// join returns the items of two lists, or of two maps of strings.
func join(a, b any) any {
	if pairs, ok := a.(map[string]string); ok {
		pairs = maps.Clone(pairs)
		maps.Copy(pairs, b.(map[string]string))
		return pairs
	}
	return reflect.AppendSlice(reflect.ValueOf(a), reflect.ValueOf(b)).Interface()
}
