package itest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// readInterval is the pace of each reader.
const readInterval = 100 * time.Millisecond

// ackedFiles has the acknowledged files of a cluster, and the peers through which clients reach it.
type ackedFiles struct {
	// using is held for reading during each request, so that no peer or file leaves in the middle.
	using      sync.RWMutex
	entryPeers []*Peer
	reads      atomic.Int64

	mu    sync.Mutex
	files []libraryFile
}

type libraryFile struct {
	cid  string
	seed uint64
	size int
}

func (f libraryFile) content() []byte { return testkit.Noise(f.seed, f.size) }

// open lets clients use a peer.
func (a *ackedFiles) open(p *Peer) {
	a.using.Lock()
	defer a.using.Unlock()
	a.entryPeers = append(a.entryPeers, p.As(""))
}

// shut waits for the running requests, and sends no further ones to a peer.
func (a *ackedFiles) shut(p *Peer) {
	a.using.Lock()
	defer a.using.Unlock()
	a.entryPeers = slices.DeleteFunc(a.entryPeers, func(route *Peer) bool {
		return route.Name == p.Name
	})
}

// through makes a request through a random peer.
func (a *ackedFiles) through(request func(*Peer) error) error {
	a.using.RLock()
	defer a.using.RUnlock()
	p := a.entryPeers[rand.IntN(len(a.entryPeers))]
	if err := request(p); err != nil {
		return fmt.Errorf("through %s: %w", p.Name, err)
	}
	return nil
}

func (a *ackedFiles) add(p *Peer, seed uint64, size int) error {
	f := libraryFile{seed: seed, size: size}
	var err error
	f.cid, err = p.Add(f.content(), "cid-version=1")
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.files = append(a.files, f)
	return nil
}

// takeAny returns a file that clients no longer read.
func (a *ackedFiles) takeAny() (cid string) {
	a.using.Lock()
	defer a.using.Unlock()
	a.mu.Lock()
	defer a.mu.Unlock()
	i := rand.IntN(len(a.files))
	cid = a.files[i].cid
	a.files = slices.Delete(a.files, i, i+1)
	return cid
}

func (a *ackedFiles) list() []libraryFile {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.files)
}

func (a *ackedFiles) bytes() (sum uint64) {
	for _, f := range a.list() {
		sum += uint64(f.size)
	}
	return sum
}

func (a *ackedFiles) readAny(p *Peer) error {
	defer a.reads.Add(1)
	files := a.list()
	f := files[rand.IntN(len(files))]
	return visit(p.http, p.Gateway+"/ipfs/"+f.cid, f.content())
}

func (a *ackedFiles) awaitReads(t testing.TB, n int64) {
	t.Helper()
	before := a.reads.Load()
	Eventually(t, 2*time.Minute, func() error {
		if made := a.reads.Load() - before; made < n {
			return fmt.Errorf("%d reads, want %d", made, n)
		}
		return nil
	})
}

// fileLoad has clients that read the files, and clients that add small ones.
type fileLoad struct {
	library          *ackedFiles
	readers, writers *clients
}

func (a *ackedFiles) startLoad(t testing.TB) *fileLoad {
	load := &fileLoad{library: a, readers: newClients(t, 0)}
	t.Cleanup(load.readers.expectNoFailures)
	for i := range 4 {
		load.readers.run(fmt.Sprint("reader ", i), readInterval,
			func(int) error { return a.through(a.readAny) })
	}
	load.startWriters(t)
	return load
}

func (load *fileLoad) startWriters(t testing.TB) {
	load.writers = newClients(t, 0)
	t.Cleanup(load.writers.expectNoFailures)
	load.writers.run("writer", 200*time.Millisecond, func(int) error {
		return load.library.through(func(p *Peer) error {
			return load.library.add(p, rand.Uint64(), 8<<10)
		})
	})
}

func (load *fileLoad) stop() {
	load.writers.stop()
	load.readers.stop()
}
