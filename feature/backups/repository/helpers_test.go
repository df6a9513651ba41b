package repository

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// testPack is the size of packs in tests.
const testPack = 4 << 10

var errKilled = errors.New("killed")

// world is a cluster's content, and a directory for its backups.
type world struct {
	neverFound cid.Cid // a root

	t        *testing.T
	place    string
	dir      string // for the catalog
	folder   *faultyFolder
	packSize int
	clock    atomic.Int64 // milliseconds

	blocks        map[cid.Cid][]byte
	roots         []Root
	unreachable   map[cid.Cid]bool // blocks of a member that does not reply
	reads         atomic.Int64
	privatized    PrivatizedBuckets
	secrets       secrets
	authenticated AuthenticatedRange
	unrecorded    []string
	purge         bool
	// captured, unless it is nil, is called after each state.
	captured func()

	mu       sync.Mutex
	problems []Problem
	deposed  bool
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, place: t.TempDir(), dir: t.TempDir(), blocks: make(map[cid.Cid][]byte),
		unreachable: make(map[cid.Cid]bool), packSize: testPack, secrets: secrets{"first"},
		privatized: make(PrivatizedBuckets)}
	f, err := folder.Open(t.Context(), w.place, folder.Options{})
	testkit.Must(t, err)
	w.folder = &faultyFolder{Folder: f}
	w.folder.left.Store(1 << 60)
	w.clock.Store(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli())
	return w
}

// secrets lists all secrets of a cluster, the current one first. Each is its own mark.
type secrets []string

func (s *secrets) Mark() string { return (*s)[0] }

func (s *secrets) Code(mark string, text []byte) []byte {
	if !slices.Contains(*s, mark) {
		return nil
	}
	code := hmac.New(sha256.New, []byte(mark))
	code.Write(text)
	return code.Sum(nil)
}

// useStore makes a bucket the destination.
func (w *world) useStore() *storetest.Store {
	store := storetest.New(storetest.MinIO())
	var err error
	w.folder.Folder, err = folder.Open(w.t.Context(), "s3://"+storetest.Bucket, folder.Options{
		Client: store.Client(), S3: api.S3Access{Endpoint: storetest.ProxiedURL, Key: storetest.Key,
			Secret: storetest.Secret}})
	testkit.Must(w.t, err)
	return store
}

// faultyFolder is a folder whose writer dies after some changes.
type faultyFolder struct {
	folder.Folder
	left atomic.Int64
}

// A file has a bad sector if there is one with this suffix beside it.
const badSuffix = ".bad"

func (f *faultyFolder) readable(ctx context.Context, name string) error {
	if _, err := f.Folder.ReadAt(ctx, name+badSuffix, nil, 0); err == nil {
		return syscall.EIO
	}
	return nil
}

func (f *faultyFolder) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := f.readable(ctx, name); err != nil {
		return nil, err
	}
	return f.Folder.Open(ctx, name)
}

func (f *faultyFolder) ReadAt(ctx context.Context, name string, p []byte,
	offset int64) (int, error) {
	if err := f.readable(ctx, name); err != nil {
		return 0, err
	}
	return f.Folder.ReadAt(ctx, name, p, offset)
}

func (f *faultyFolder) Put(ctx context.Context, name string, data []byte) error {
	if f.left.Add(-1) < 0 {
		return errKilled
	}
	return f.Folder.Put(ctx, name, data)
}

func (f *faultyFolder) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	if f.left.Add(-1) < 0 {
		return errKilled
	}
	return f.Folder.Create(ctx, name, write)
}

func (f *faultyFolder) Remove(ctx context.Context, name string) error {
	if f.left.Add(-1) < 0 {
		return errKilled
	}
	return f.Folder.Remove(ctx, name)
}

func (w *world) CheckExclusive(context.Context) error {
	if w.deposed {
		return errKilled
	}
	return nil
}

func (*world) Step(string)         {}
func (*world) CountBytes(int, int) {}

func (w *world) Report(p Problem) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.problems = append(w.problems, p)
}

// with calls f with a repository, as one job has it.
func (w *world) with(dir string, f func(*Repository)) {
	w.t.Helper()
	w.problems = nil
	repo := New(Options{Folder: w.folder, Dir: dir, Logger: slog.New(slog.DiscardHandler),
		Secrets: &w.secrets, Authenticated: w.authenticated, UnrecordedDamage: w.unrecorded,
		Now: func() time.Time { return time.UnixMilli(w.clock.Add(1)) }})
	repo.packSize = w.packSize
	f(repo)
	testkit.Must(w.t, repo.Close())
}

func (w *world) leaf(text string, size int) ipld.Node {
	node := merkledag.NewRawNode(append([]byte(text), make([]byte, max(0, size-len(text)))...))
	w.blocks[node.Cid()] = node.RawData()
	return node
}

func (w *world) parent(children ...ipld.Node) ipld.Node {
	node := merkledag.NodeWithData(nil)
	for i, child := range children {
		testkit.Must(w.t, node.AddRawLink(fmt.Sprint(i), &ipld.Link{Cid: child.Cid()}))
	}
	w.blocks[node.Cid()] = node.RawData()
	return node
}

// pinFile pins a new file with some leaves of 1 KiB.
func (w *world) pinFile(name string, leaves int) (root ipld.Node, below []ipld.Node) {
	for i := range leaves {
		below = append(below, w.leaf(fmt.Sprint(name, i), 1<<10))
	}
	root = w.parent(below...)
	w.roots = append(w.roots, Root{Cid: root.Cid(), Name: name})
	return root, below
}

func (w *world) unpin(name string) {
	w.roots = slices.DeleteFunc(w.roots, func(r Root) bool { return r.Name == name })
}

func (w *world) block(_ context.Context, c cid.Cid) ([]byte, error) {
	w.reads.Add(1)
	data, ok := w.blocks[c]
	switch {
	case w.unreachable[c]:
		return nil, errors.New("a member does not answer")
	case !ok:
		return nil, ErrBlockMissing
	}
	return data, nil
}

func (w *world) capture(_ context.Context, f func(ClusterState) error) error {
	err := f(ClusterState{Privatized: maps.Clone(w.privatized),
		State: func(out io.Writer) error {
			_, err := fmt.Fprint(out, w.roots)
			return err
		},
		Roots: func(each func(Root, error) error) (err error) {
			for _, r := range w.roots {
				err = errors.Join(err, each(r, nil))
			}
			return err
		}})
	if w.captured != nil {
		w.captured()
	}
	return err
}

func (w *world) trySave() (s Snapshot, err error) {
	w.reads.Store(0)
	w.with(w.dir, func(repo *Repository) {
		s, err = repo.Save(w.t.Context(), Backup{Cluster: "one", Capture: w.capture, Block: w.block,
			NeverFound: func(_ context.Context, c cid.Cid) bool { return c == w.neverFound },
			Purge:      w.purge, CheckChain: func([]Snapshot) error { return nil },
			Announce: func(ctx context.Context, _ string) error { return w.CheckExclusive(ctx) }}, w)
	})
	return s, err
}

func (w *world) save() Snapshot {
	w.t.Helper()
	s, err := w.trySave()
	testkit.Must(w.t, err)
	return s
}

func (w *world) prune(keep Retention) (done PruneResult, err error) {
	w.with(w.dir, func(repo *Repository) { done, err = repo.Prune(w.t.Context(), keep, false, w) })
	return done, err
}

func (w *world) check(how Check) (result CheckResult, next CheckCursor) {
	w.t.Helper()
	w.with(w.dir, func(repo *Repository) {
		var err error
		result, next, err = repo.Check(w.t.Context(), how, w)
		testkit.Must(w.t, err)
	})
	return result, next
}

func (w *world) assessed() (all []Snapshot) {
	w.t.Helper()
	w.with(w.dir, func(repo *Repository) {
		var err error
		all, err = repo.AssessAll(w.t.Context())
		testkit.Must(w.t, err)
	})
	return all
}

// read calls f with a reader on a new machine, which has no catalog.
func (w *world) read(s Snapshot, f func(*Reader)) {
	w.t.Helper()
	w.with(w.t.TempDir(), func(repo *Repository) {
		r, err := repo.Read(w.t.Context(), s.ID)
		testkit.Must(w.t, err)
		defer r.Close()
		_, err = r.ServeRoots(w.t.Context(), func(Root) (bool, error) { return true, nil }, w.Report)
		testkit.Must(w.t, err)
		f(r)
	})
}

// lostIn returns the names of the roots that a new machine cannot restore byte for byte.
func (w *world) lostIn(s Snapshot, roots []Root) (lost []string) {
	w.t.Helper()
	w.read(s, func(r *Reader) {
		for _, root := range roots {
			if !w.restores(r, root.Cid, root.Direct, cid.NewSet()) {
				lost = append(lost, root.Name)
			}
		}
	})
	return lost
}

func (w *world) restores(r *Reader, c cid.Cid, direct bool, seen *cid.Set) bool {
	links, inline := inlineLinks(c)
	if !inline {
		data, err := r.Get(w.t.Context(), c)
		testkit.Must(w.t, err)
		if data == nil || !bytes.Equal(data, w.blocks[c]) {
			return false
		}
		links = linksOf(c, data)
	}
	return direct || !slices.ContainsFunc(links, func(link cid.Cid) bool {
		return seen.Visit(link) && !w.restores(r, link, false, seen)
	})
}

// files returns the paths of the files in a folder of the destination, the oldest first.
func (w *world) files(dir string) (paths []string) {
	all, err := w.folder.List(w.t.Context(), dir)
	testkit.Must(w.t, err)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		paths = append(paths, filepath.Join(w.place, name))
	}
	return paths
}

// affected returns the names of the roots in the last problems.
func (w *world) affected() (names []string) {
	for _, p := range w.problems {
		if p.Cid != "" {
			names = append(names, p.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
