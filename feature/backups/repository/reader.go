package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/internal/syncs"
)

// Blocks are read together with their neighbours, which a walk wants next. A request to S3 costs
// more than sending a window. In a directory that pays only for small blocks.
const (
	smallBlock  = 64 << 10
	windowBytes = 1 << 20
	windows     = 48
)

// Reader serves the blocks of a snapshot's roots, and no others. Packs also have removed content,
// which must stay unavailable. Any goroutine may use a Reader, but only one may call Admit.
type Reader struct {
	vault    *Vault
	snapshot Snapshot
	packs    []string
	roots    *Part
	windows  *lru.Cache[place, *window]
	// Harm receives a value after Get has found damage.
	Harm  chan struct{}
	harms atomic.Int64
	noted sync.Map // has the packID of each pack with a new note
}

// window is a piece of a pack.
type window struct {
	mu   sync.Mutex // held while it is read
	data []byte     // nil: not read yet
}

// Read returns a reader of the snapshot with an ID, which serves nothing before Admit. It must be
// closed before the vault, which has no other use meanwhile.
func (v *Vault) Read(ctx context.Context, id string) (*Reader, error) {
	s, err := v.readSnapshot(ctx, id)
	if err != nil {
		return nil, err
	}
	used, err := v.usageOf(ctx, s)
	if err != nil && !isLost(err) { // it only serves to name missing packs
		return nil, err
	}
	v.catalog.hopeful = true
	needed := make(map[string]bool)
	used.addTo(needed)
	if err := v.sync(ctx, needed); err != nil {
		return nil, err
	}
	r := &Reader{vault: v, snapshot: s, packs: slices.Sorted(maps.Keys(used)),
		Harm: make(chan struct{}, 1)}
	r.windows, _ = lru.New[place, *window](windows) // fails only for a size of 0
	if err := r.revisitNoted(ctx); err != nil {
		return nil, err
	}
	if r.roots, err = v.downloadOrNote(ctx, s, rootsPart); err != nil {
		return nil, err
	}
	return r, nil
}

// revisitNoted reads the packs with damaged blocks, because an intact copy may have replaced them.
func (r *Reader) revisitNoted(ctx context.Context) error {
	c := r.vault.catalog
	for _, name := range r.packs {
		if p := c.packs[idOf(name)]; len(p.damaged) == 0 || p.damaged[wholePack] {
			c.setDamage(idOf(name), nil) // Get finds it
			continue
		}
		_, damaged, err := r.vault.verify(ctx, name, nil, func(Problem) {})
		if err != nil && !isUnreadable(err) {
			return err
		}
		c.setDamage(idOf(name), damaged)
	}
	return nil
}

// Close frees the reader's resources.
func (r *Reader) Close() { r.roots.Close() }

// Admit makes Get serve the blocks of the wanted roots. It reports the roots that are not whole,
// and then the known damage. lost counts the reported roots that were whole when they were saved.
// It may be repeated, to include the damage that Get has found since.
func (r *Reader) Admit(ctx context.Context, wanted func(Root) (bool, error),
	report func(Problem)) (lost int, err error) {
	c := r.vault.catalog
	walk := c.newSurvey()
	walk.markAll = true
	err = r.roots.eachRoot(func(root Root) error {
		if ok, err := wanted(root); err != nil || !ok {
			return err
		}
		causes, err := walk.causes(ctx, root)
		c.reportRoot(r.snapshot, root, causes, report)
		if c.isDamage(r.snapshot, causes) {
			lost++
		}
		return err
	})
	r.vault.reportPacks(r.packs, report)
	return lost, errors.Join(err, c.settle())
}

// Recheck reports whether a missing or truncated pack is back. Admit must follow then.
func (r *Reader) Recheck(ctx context.Context) (found bool) {
	c := r.vault.catalog
	for _, name := range r.packs {
		size := c.wantedSize(idOf(name))
		if size == 0 {
			continue
		}
		if n, _ := r.vault.o.Folder.ReadAt(ctx, packFile(name), []byte{0}, size-1); n == 1 {
			c.use(&pack{name: name, size: size, written: size})
			found = true
		}
	}
	if found {
		r.windows.Purge()
	}
	return found
}

// Harms counts the damage that Get has found.
func (r *Reader) Harms() int64 { return r.harms.Load() }

// Whole reports whether the last Admit has found all blocks of a root.
func (r *Reader) Whole(root cid.Cid) (bool, error) {
	m, err := r.vault.catalog.markOf(root)
	return m.walk != 0 && len(m.causes) == 0, err
}

// Get returns a block, or nil if the reader has no intact copy.
func (r *Reader) Get(ctx context.Context, block cid.Cid) ([]byte, error) {
	c := r.vault.catalog
	if m, err := c.markOf(block); err != nil || m.walk == 0 {
		return nil, err
	}
	for {
		at, ok, err := c.find(block)
		if err != nil || !ok {
			return nil, err
		}
		data, err := r.read(ctx, at)
		if err == nil && blockhash.Matches(ctx, block, data) {
			return data, nil
		}
		if err != nil && !isLost(err) {
			return nil, err
		}
		// A disk that is gone for a moment must not make its packs count as lost.
		if _, err := r.vault.readSnapshot(ctx, r.snapshot.ID); err != nil {
			return nil, fmt.Errorf("snapshot %s is gone too; mount the destination again, or give it up "+
				"with \"underlay backup stop\": %w", r.snapshot.ID, err)
		}
		if errors.Is(err, fs.ErrNotExist) {
			c.markMissing(at.pack)
		} else {
			c.markDamaged(at)
			r.noteOnce(ctx, at.pack)
		}
		r.harms.Add(1)
		syncs.Notify(r.Harm)
	}
}

// noteOnce tells later backups about a damaged pack. A restore reads only some of its blocks, so
// the note distrusts them all.
func (r *Reader) noteOnce(ctx context.Context, id packID) {
	if _, noted := r.noted.LoadOrStore(id, true); !noted {
		_ = r.vault.note(ctx, r.vault.catalog.nameOf(id), wholePack) // Unnoted has it otherwise
	}
}

// Unnoted is [Vault.Unnoted].
func (r *Reader) Unnoted() []string { return r.vault.Unnoted() }

// read returns the bytes at a place. They are fewer if the pack ends early.
func (r *Reader) read(ctx context.Context, at place) ([]byte, error) {
	if !r.vault.o.Far && at.length > smallBlock {
		return r.vault.readRange(ctx, at)
	}
	data := make([]byte, 0, at.length)
	for len(data) < cap(data) {
		next := at.offset + uint32(len(data))
		around, err := r.window(ctx, place{at.pack, next - next%windowBytes, windowBytes})
		if err != nil || len(around) <= int(next%windowBytes) {
			return data, err
		}
		around = around[next%windowBytes:]
		data = append(data, around[:min(len(around), cap(data)-len(data))]...)
	}
	return data, nil
}

// window returns a piece of a pack, which the caller must not change.
func (r *Reader) window(ctx context.Context, at place) (_ []byte, err error) {
	w, found := r.windows.Get(at)
	if !found {
		w = new(window)
		if other, found, _ := r.windows.PeekOrAdd(at, w); found {
			w = other
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.data == nil {
		w.data, err = r.vault.readRange(ctx, at)
	}
	return w.data, err
}

func (v *Vault) readRange(ctx context.Context, at place) ([]byte, error) {
	file := packFile(v.catalog.nameOf(at.pack))
	data := make([]byte, at.length)
	n, err := v.o.Folder.ReadAt(ctx, file, data, int64(at.offset))
	if err != nil && err != io.EOF {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	return data[:n], nil
}
