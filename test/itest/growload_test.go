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
func (l *ackedFiles) open(p *Peer) {
	l.using.Lock()
	defer l.using.Unlock()
	l.entryPeers = append(l.entryPeers, p.As(""))
}

// shut waits for the running requests, and sends no further ones to a peer.
func (l *ackedFiles) shut(p *Peer) {
	l.using.Lock()
	defer l.using.Unlock()
	l.entryPeers = slices.DeleteFunc(l.entryPeers, func(route *Peer) bool {
		return route.Name == p.Name
	})
}

// through makes a request through a random peer.
func (l *ackedFiles) through(request func(*Peer) error) error {
	l.using.RLock()
	defer l.using.RUnlock()
	p := l.entryPeers[rand.IntN(len(l.entryPeers))]
	if err := request(p); err != nil {
		return fmt.Errorf("through %s: %w", p.Name, err)
	}
	return nil
}

func (l *ackedFiles) add(p *Peer, seed uint64, size int) error {
	f := libraryFile{seed: seed, size: size}
	var err error
	f.cid, err = p.Add(f.content(), "cid-version=1")
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.files = append(l.files, f)
	return nil
}

// takeAny returns a file that clients no longer read.
func (l *ackedFiles) takeAny() (cid string) {
	l.using.Lock()
	defer l.using.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	i := rand.IntN(len(l.files))
	cid = l.files[i].cid
	l.files = slices.Delete(l.files, i, i+1)
	return cid
}

func (l *ackedFiles) list() []libraryFile {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.files)
}

func (l *ackedFiles) bytes() (sum uint64) {
	for _, f := range l.list() {
		sum += uint64(f.size)
	}
	return sum
}

func (l *ackedFiles) readAny(p *Peer) error {
	defer l.reads.Add(1)
	files := l.list()
	f := files[rand.IntN(len(files))]
	return visit(p.http, p.Gateway+"/ipfs/"+f.cid, f.content())
}

func (l *ackedFiles) awaitReads(t testing.TB, n int64) {
	t.Helper()
	before := l.reads.Load()
	Eventually(t, 2*time.Minute, func() error {
		if made := l.reads.Load() - before; made < n {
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

func (l *ackedFiles) startLoad(t testing.TB) *fileLoad {
	load := &fileLoad{library: l, readers: newClients(t, 0)}
	t.Cleanup(load.readers.expectNoFailures)
	for i := range 4 {
		load.readers.run(fmt.Sprint("reader ", i), readInterval,
			func(int) error { return l.through(l.readAny) })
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
