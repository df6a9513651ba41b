package carfile

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// Links returns the links of a stored block. It must not fetch the block.
type Links func(context.Context, cid.Cid) ([]cid.Cid, error)

// Orphans tracks the blocks of files without a root. Such a file is either a shard of a DAG whose
// root is named elsewhere, or its content is lost at the next garbage collection. Add all blocks,
// call MarkReachable for each root that is kept, and then Remaining. The zero value is ready, and
// any goroutine may use it.
type Orphans struct {
	mu      sync.Mutex
	blocks  map[string]orphan // by hash, as in the store
	visited map[cid.Cid]bool  // by all calls of MarkReachable
}

type orphan struct {
	cid   cid.Cid
	file  string
	order int
}

// OrphanError reports a file without a root whose blocks no root reaches.
type OrphanError struct {
	File   string
	Blocks int
	// Top is the last of these blocks to which none of the others links: the likely root. It is
	// undefined if blocks in other files link to all of them.
	Top cid.Cid
}

// Error implements error.
func (e OrphanError) Error() string {
	text := fmt.Sprintf("it has no root, and no pin keeps %s in it", human.Plural(e.Blocks, "block"))
	if e.Top.Defined() {
		text += fmt.Sprintf(" (the top one is %s)", e.Top)
	}
	return text
}

// Add notes a block of a file without a root.
func (o *Orphans) Add(file string, c cid.Cid) {
	if dags.IsInline(c) {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.blocks == nil {
		o.blocks = make(map[string]orphan)
		o.visited = make(map[cid.Cid]bool)
	}
	o.blocks[string(c.Hash())] = orphan{c, file, len(o.blocks)}
}

// Forget forgets one block, because a direct pin keeps it.
func (o *Orphans) Forget(c cid.Cid) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.blocks, string(c.Hash()))
}

// MarkReachable forgets the blocks at and below a root, and reports whether there were any. It
// skips missing blocks. All calls together read each block at most once, and none when no orphan is
// left.
func (o *Orphans) MarkReachable(ctx context.Context, root cid.Cid, links Links) (bool, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	before := len(o.blocks)
	wanted := func(c cid.Cid) bool { return len(o.blocks) > 0 && !o.visited[c] }
	err := dags.Walk(ctx, root, wanted, func(c cid.Cid) ([]cid.Cid, error) {
		o.visited[c] = true
		delete(o.blocks, string(c.Hash()))
		below, _ := links(ctx, c) // the blocks below an unreadable one stay orphans
		return below, nil
	})
	return len(o.blocks) < before, err
}

// Remaining returns an error for each file that still has orphans, sorted by name.
func (o *Orphans) Remaining(ctx context.Context, links Links) []OrphanError {
	o.mu.Lock()
	defer o.mu.Unlock()
	linked := make(map[string]bool)
	for _, b := range o.blocks {
		below, _ := links(ctx, b.cid) // only for the hint at the root
		for _, c := range below {
			linked[string(c.Hash())] = true
		}
	}
	files := make(map[string]OrphanError)
	inOrder := func(a, b orphan) int { return cmp.Compare(a.order, b.order) }
	for _, b := range slices.SortedFunc(maps.Values(o.blocks), inOrder) {
		e := files[b.file]
		e.File = b.file
		e.Blocks++
		if !linked[string(b.cid.Hash())] {
			e.Top = b.cid
		}
		files[b.file] = e
	}
	byName := func(a, b OrphanError) int { return cmp.Compare(a.File, b.File) }
	return slices.SortedFunc(maps.Values(files), byName)
}
