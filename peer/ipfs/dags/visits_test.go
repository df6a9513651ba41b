package dags

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// numbered returns a CID that contains a number.
func numbered(n int) cid.Cid {
	return cid.NewCidV1(cid.DagProtobuf, binary.BigEndian.AppendUint32([]byte{0, 4}, uint32(n)))
}

// shape is a DAG whose blocks have numbers. Its root is 0.
type shape struct {
	blocks int
	links  func(n int) []int
}

func (s shape) linksOf(c cid.Cid) (links []cid.Cid) {
	for _, n := range s.links(int(binary.BigEndian.Uint32(c.Hash()[2:]))) {
		if n < s.blocks {
			links = append(links, numbered(n))
		}
	}
	return links
}

func span(first, n int) (all []int) {
	for i := range n {
		all = append(all, first+i)
	}
	return all
}

func tree(blocks, width int) shape {
	return shape{blocks, func(n int) []int { return span(n*width+1, width) }}
}

// lattice has layers that are wider than the memory of the test's visits, and 2^40 paths.
func lattice(n int) []int {
	const width = 100
	if n == 0 {
		return span(1, width)
	}
	below := (n-1)/width*width + width + 1
	return []int{below + n%width, below + (7*n+3)%width}
}

type visitFunc = func(context.Context, cid.Cid) ([]cid.Cid, error)

func walks() map[string]func(context.Context, *Visits, visitFunc) error {
	return map[string]func(context.Context, *Visits, visitFunc) error{
		"alone": func(ctx context.Context, v *Visits, visit visitFunc) error {
			return v.Walk(ctx, numbered(0), func(c cid.Cid) ([]cid.Cid, error) { return visit(ctx, c) })
		},
		"together": func(ctx context.Context, v *Visits, visit visitFunc) error {
			return v.WalkParallel(ctx, []*ipld.Link{{Cid: numbered(0)}}, AtMost(8,
				func(ctx context.Context, c cid.Cid) (links []*ipld.Link, _ error) {
					targets, err := visit(ctx, c)
					for _, target := range targets {
						links = append(links, &ipld.Link{Cid: target})
					}
					return links, err
				}))
		},
	}
}

func TestWalksVisitEachBlockOnce(t *testing.T) {
	dir := t.TempDir()
	for name, s := range map[string]shape{"one block": tree(1, 1), "chain": tree(1000, 1),
		"wide": tree(1000, 1000), "tree": tree(1000, 7), "shared": {4001, lattice}} {
		for how, walk := range walks() {
			for disk, dir := range map[string]string{"": dir, ", no disk": filepath.Join(dir, "gone")} {
				v, counts := &Visits{Dir: dir, limit: 50}, new(atomic.Int64)
				err := walk(t.Context(), v, func(_ context.Context, c cid.Cid) ([]cid.Cid, error) {
					if int(counts.Add(1)) > s.blocks {
						return nil, errors.New("too many visits")
					}
					return s.linksOf(c), nil
				})
				if err != nil || int(counts.Load()) != s.blocks {
					t.Errorf("%s, %s%s: %d visits, %v; want %d", name, how, disk, counts.Load(), err, s.blocks)
				}
				if disk == "" && (len(v.recent) >= 50 || len(v.older) > 7) {
					t.Errorf("%s, %s: %d visits in memory, and %d runs", name, how, len(v.recent), len(v.older))
				}
				v.Close()
			}
		}
	}
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		t.Errorf("files are left: %v, %v", left, err)
	}
}

func TestWalksDoNotSucceedEarly(t *testing.T) {
	failure := errors.New("the visit has failed")
	for name, fault := range map[string]struct {
		strike func(v *Visits, cancel func()) error
		want   error
	}{
		"a visit fails": {func(*Visits, func()) error { return failure }, failure},
		"the context ends": {func(_ *Visits, cancel func()) error { cancel(); return nil },
			context.Canceled},
		"a run is unreadable": {func(v *Visits, _ func()) error {
			v.mu.Lock()
			defer v.mu.Unlock()
			return v.older[0].file.Close()
		}, os.ErrClosed},
	} {
		for how, walk := range walks() {
			ctx, cancel := context.WithCancel(t.Context())
			v, s := &Visits{Dir: t.TempDir(), limit: 50}, tree(1000, 7)
			var counts atomic.Int64
			err := walk(ctx, v, func(_ context.Context, c cid.Cid) ([]cid.Cid, error) {
				if counts.Add(1) == 500 {
					return nil, fault.strike(v, cancel)
				}
				return s.linksOf(c), nil
			})
			if !errors.Is(err, fault.want) {
				t.Errorf("%s, %s: got %v, want %v", name, how, err, fault.want)
			}
			cancel()
			v.Close()
		}
	}
}

func TestAddAll(t *testing.T) {
	to, from := &Visits{Dir: t.TempDir(), limit: 50}, &Visits{Dir: t.TempDir(), limit: 50}
	defer to.Close()
	defer from.Close()
	for n := range 333 {
		_, first := to.Add(numbered(3 * n))
		if _, err := from.Add(numbered(2 * n)); err != nil || first != nil {
			t.Fatal(first, err)
		}
	}
	if err := to.AddAll(from); err != nil {
		t.Fatal(err)
	}
	for n := range 666 {
		if has, err := to.Has(numbered(n)); has != (n%2 == 0 || n%3 == 0) || err != nil {
			t.Errorf("block %d: got %t, %v", n, has, err)
		}
	}
}

func TestVersionsOfACID(t *testing.T) {
	old := cid.MustParse("QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn")
	for _, same := range []bool{false, true} {
		v := &Visits{AnyVersion: same}
		_, _ = v.Add(old) // fails only with files
		newer, _ := v.Has(cid.NewCidV1(cid.DagProtobuf, old.Hash()))
		if raw, _ := v.Has(cid.NewCidV1(cid.Raw, old.Hash())); newer != same || raw {
			t.Errorf("AnyVersion %t: has version 1: %t, has another codec: %t", same, newer, raw)
		}
	}
}
