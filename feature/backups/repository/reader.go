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
	smallBlock    = 64 << 10
	windowBytes   = 1 << 20
	cachedWindows = 48
)

// Reader serves the blocks of a snapshot's roots, and no others. Packs also have removed content,
// which must stay unavailable. Any goroutine may use a Reader, but only one may call ServeRoots.
type Reader struct {
	repo     *Repository
	snapshot Snapshot
	packs    []string
	roots    *Part
	windows  *lru.Cache[blockLocation, *window]
	// DamageFound receives a value after Get has found damage.
	DamageFound chan struct{}
	damageCount atomic.Int64
	noted       sync.Map // has the packID of each pack with a new note
}

// window is a cached byte range of a pack.
type window struct {
	mu   sync.Mutex // held while it is read
	data []byte     // nil: not read yet
}

// Read returns a reader of the snapshot with an ID, which serves nothing before ServeRoots. It must
// be closed before the repository, which has no other use meanwhile.
func (repo *Repository) Read(ctx context.Context, id string) (*Reader, error) {
	s, err := repo.readSnapshot(ctx, id)
	if err != nil {
		return nil, err
	}
	used, err := repo.usageOf(ctx, s)
	if err != nil && !isLost(err) { // the pack usage only serves to name missing packs
		return nil, err
	}
	repo.catalog.tryDamaged = true
	needed := make(map[string]bool)
	used.addTo(needed)
	if err := repo.sync(ctx, needed); err != nil {
		return nil, err
	}
	r := &Reader{repo: repo, snapshot: s, packs: slices.Sorted(maps.Keys(used)),
		DamageFound: make(chan struct{}, 1)}
	r.windows, _ = lru.New[blockLocation, *window](cachedWindows) // fails only for a size of 0
	if err := r.recheckDamaged(ctx); err != nil {
		return nil, err
	}
	if r.roots, err = repo.downloadOrNote(ctx, s, rootsPart); err != nil {
		return nil, err
	}
	return r, nil
}

// recheckDamaged reads the packs with damaged blocks, because an intact copy may have replaced
// them.
func (r *Reader) recheckDamaged(ctx context.Context) error {
	c := r.repo.catalog
	for _, name := range r.packs {
		if p := c.packs[idOf(name)]; len(p.damaged) == 0 || p.damaged[wholePack] {
			c.setDamage(idOf(name), nil) // Get rediscovers the damage
			continue
		}
		_, damaged, err := r.repo.verify(ctx, name, nil, func(Problem) {})
		if err != nil && !isUnreadable(err) {
			return err
		}
		c.setDamage(idOf(name), damaged)
	}
	return nil
}

// Close frees the reader's resources.
func (r *Reader) Close() { r.roots.Close() }

// ServeRoots makes Get serve the blocks of the wanted roots. It reports the roots that are not
// whole, and then the known damage. lost counts the reported roots that were whole when they were
// saved. It may be repeated, to include the damage that Get has found since.
func (r *Reader) ServeRoots(ctx context.Context, wanted func(Root) (bool, error),
	report func(Problem)) (lost int, err error) {
	c := r.repo.catalog
	walk := c.newAuditWalk()
	walk.markAll = true
	err = r.roots.eachRoot(func(root Root) error {
		if ok, err := wanted(root); err != nil || !ok {
			return err
		}
		causes, err := walk.lossCauses(ctx, root)
		c.reportRoot(r.snapshot, root, causes, report)
		if c.isDamage(r.snapshot, causes) {
			lost++
		}
		return err
	})
	r.repo.reportPacks(r.packs, report)
	return lost, errors.Join(err, c.flush())
}

// Recheck reports whether a missing or truncated pack is back. ServeRoots must follow then.
func (r *Reader) Recheck(ctx context.Context) (found bool) {
	c := r.repo.catalog
	for _, name := range r.packs {
		size := c.wantedSize(idOf(name))
		if size == 0 {
			continue
		}
		if n, _ := r.repo.o.Folder.ReadAt(ctx, packFile(name), []byte{0}, size-1); n == 1 {
			c.activate(&pack{name: name, size: size, listedSize: size})
			found = true
		}
	}
	if found {
		r.windows.Purge()
	}
	return found
}

// DamageCount counts the damage that Get has found.
func (r *Reader) DamageCount() int64 { return r.damageCount.Load() }

// HasAllBlocks reports whether the last ServeRoots has found all blocks of a root.
func (r *Reader) HasAllBlocks(root cid.Cid) (bool, error) {
	m, err := r.repo.catalog.markOf(root)
	return m.walk != 0 && len(m.causes) == 0, err
}

// Get returns a block, or nil if the reader has no intact copy.
func (r *Reader) Get(ctx context.Context, block cid.Cid) ([]byte, error) {
	c := r.repo.catalog
	if m, err := c.markOf(block); err != nil || m.walk == 0 {
		return nil, err
	}
	for {
		at, ok, err := c.find(block)
		if err != nil || !ok {
			return nil, err
		}
		data, err := r.readChecked(ctx, block, at)
		if errors.Is(err, errGone) {
			return nil, r.gone(err)
		}
		if !isLost(err) {
			return data, err
		}
		// An empty mount point must not make the packs count as lost.
		if _, err := r.repo.readSnapshot(ctx, r.snapshot.ID); err != nil {
			return nil, r.gone(err)
		}
		if errors.Is(err, fs.ErrNotExist) {
			c.markMissing(at.pack)
		} else {
			c.markDamaged(at)
			r.noteOnce(ctx, at.pack)
		}
		r.damageCount.Add(1)
		syncs.Notify(r.DamageFound)
	}
}

func (r *Reader) gone(cause error) error {
	return fmt.Errorf("snapshot %s is gone too; mount the destination again, or give it up with "+
		"\"underlay backup stop --force\": %w", r.snapshot.ID, cause)
}

// readChecked returns the bytes of a block if they are right.
func (r *Reader) readChecked(ctx context.Context, block cid.Cid,
	at blockLocation) (data []byte, err error) {
	read := func() (err error) {
		if data, err = r.read(ctx, at); err == nil && !blockhash.Matches(ctx, block, data) {
			err = errDamaged
		}
		return err
	}
	if _, known := r.noted.Load(at.pack); known { // or each small block would fetch its window twice
		err = read()
	} else {
		err = r.repo.confirmLoss(ctx, func() error {
			err := read()
			if isLost(err) {
				r.windows.Purge()
			}
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	return data, nil
}

// noteOnce tells later backups about a damaged pack. A restore reads only some of its blocks, so
// the note distrusts them all.
func (r *Reader) noteOnce(ctx context.Context, id packID) {
	if _, noted := r.noted.LoadOrStore(id, true); !noted {
		_ = r.repo.writeNote(ctx, r.repo.catalog.nameOf(id), wholePack) // see UnrecordedDamage
	}
}

// UnrecordedDamage is [Repository.UnrecordedDamage].
func (r *Reader) UnrecordedDamage() []string { return r.repo.UnrecordedDamage() }

// read returns the bytes of a block. They are fewer if the pack ends early.
func (r *Reader) read(ctx context.Context, at blockLocation) ([]byte, error) {
	if !r.repo.o.HighLatency && at.length > smallBlock {
		return r.repo.readRange(ctx, at)
	}
	data := make([]byte, 0, at.length)
	for len(data) < cap(data) {
		next := at.offset + uint32(len(data))
		around, err := r.window(ctx, blockLocation{at.pack, next - next%windowBytes, windowBytes})
		if err != nil || len(around) <= int(next%windowBytes) {
			return data, err
		}
		around = around[next%windowBytes:]
		data = append(data, around[:min(len(around), cap(data)-len(data))]...)
	}
	return data, nil
}

// window returns a piece of a pack, which the caller must not change.
func (r *Reader) window(ctx context.Context, at blockLocation) (_ []byte, err error) {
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
		w.data, err = r.repo.readRange(ctx, at)
	}
	return w.data, err
}

func (repo *Repository) readRange(ctx context.Context, at blockLocation) ([]byte, error) {
	file := packFile(repo.catalog.nameOf(at.pack))
	data := make([]byte, at.length)
	n, err := repo.o.Folder.ReadAt(ctx, file, data, int64(at.offset))
	if err != nil && err != io.EOF {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	return data[:n], nil
}
