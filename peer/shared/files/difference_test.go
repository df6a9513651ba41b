package files

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/consensus/authz"
)

// graph maps blocks to their links. One letter names a block.
type graph map[string]string

func named(t testing.TB, name string) cid.Cid {
	t.Helper()
	sum, err := multihash.Sum([]byte(name), multihash.IDENTITY, -1)
	if err != nil {
		t.Fatal(err)
	}
	return cid.NewCidV1(cid.DagProtobuf, sum)
}

func nameOf(c cid.Cid) string {
	decoded, _ := multihash.Decode(c.Hash()) // made by named, so it is valid
	return string(decoded.Digest)
}

// links counts the reads of each block in looks. A block outside the map does not exist. A block
// with the link "?" cannot be looked up.
func (g graph) links(t testing.TB, looks map[string]int) linksOf {
	var mu sync.Mutex
	return func(_ context.Context, c cid.Cid) (out []cid.Cid, err error) {
		mu.Lock()
		looks[nameOf(c)]++
		mu.Unlock()
		links, ok := g[nameOf(c)]
		switch {
		case !ok:
			return nil, ipld.ErrNotFound{Cid: c}
		case links == "?":
			return nil, errInconclusive
		}
		for _, l := range links {
			out = append(out, named(t, string(l)))
		}
		return out, nil
	}
}

func TestDifference(t *testing.T) {
	for name, c := range map[string]struct {
		old, new     graph
		want         string // sorted
		inconclusive bool
		unread       string // blocks that need no read
	}{
		"nothing": {graph{"r": "ab"}, graph{"r": "ab"}, "", false, "rab"},
		"a file more": {graph{"r": "a", "a": ""}, graph{"s": "ab", "a": "", "b": "c",
			"c": ""}, "bcs", false, "a"},
		"a file less": {graph{"r": "ab", "a": "xyz", "b": ""},
			graph{"s": "b", "b": ""}, "s", false, "axyzb"},
		"moved down": {graph{"r": "ad", "a": "xy", "d": "", "x": "", "y": ""},
			graph{"s": "e", "e": "a", "a": "xy", "x": "", "y": ""}, "es", false, ""},
		"moved up": {graph{"r": "d", "d": "e", "e": "a", "a": "xy", "x": "z",
			"y": "", "z": ""}, graph{"s": "fa", "f": "g", "g": "", "a": "xy", "x": "z", "y": "", "z": ""},
			"fgs", false, ""},
		"a changed block": {graph{"r": "f", "f": "123", "1": "", "2": "", "3": ""},
			graph{"s": "g", "g": "143", "1": "", "4": "", "3": ""}, "4gs", false, "13"},
		"linked to and nowhere":            {graph{"r": ""}, graph{"s": "ab", "b": ""}, "bs", false, ""},
		"linked to by one that is nowhere": {graph{"r": ""}, graph{"s": "a", "x": ""}, "s", false, "x"},
		"cannot be asked for": {graph{"r": ""}, graph{"s": "ab", "a": "?", "b": ""},
			"bs", true, ""},
		"the old one is not here": {graph{}, graph{"s": "ab", "a": "", "b": ""}, "abs", false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			looks := make(map[string]int)
			d := &dagDiff{old: c.old.links(t, looks), new: c.new.links(t, looks)}
			next := named(t, "s")
			if _, same := c.new["r"]; same {
				next = named(t, "r")
			}
			found, err := d.find(authz.AsOperator(t.Context()), named(t, "r"), next)
			if errors.Is(err, errInconclusive) != c.inconclusive || err != nil && !c.inconclusive {
				t.Fatal(err)
			}
			var names []string
			for _, c := range found {
				names = append(names, nameOf(c))
			}
			slices.Sort(names)
			if got := fmt.Sprint(names); got != fmt.Sprint(slices.Collect(letters(c.want))) {
				t.Errorf("found %s, want %s", got, c.want)
			}
			for _, name := range c.unread {
				if looks[string(name)] > 0 {
					t.Errorf("%c was looked at", name)
				}
			}
		})
	}
}

func letters(text string) func(func(string) bool) {
	return func(yield func(string) bool) {
		for _, l := range text {
			if !yield(string(l)) {
				return
			}
		}
	}
}

// A fault of the store does not count as a missing block.
func TestDifferenceFails(t *testing.T) {
	broken := errors.New("the disk is broken")
	fails := func(context.Context, cid.Cid) ([]cid.Cid, error) { return nil, broken }
	good := graph{"r": "", "s": ""}.links(t, make(map[string]int))
	for _, d := range []*dagDiff{{old: fails, new: good}, {old: good, new: fails}} {
		if _, err := d.find(authz.AsOperator(t.Context()), named(t, "r"),
			named(t, "s")); !errors.Is(err, broken) {
			t.Errorf("got %v", err)
		}
	}
}
