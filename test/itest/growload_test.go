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

// library has the acknowledged files of a cluster, and the peers through which clients reach it.
type library struct {
	// using is held for reading during each request, so that no peer or file leaves in the middle.
	using sync.RWMutex
	doors []*Peer
	reads atomic.Int64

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
func (l *library) open(p *Peer) {
	l.using.Lock()
	defer l.using.Unlock()
	l.doors = append(l.doors, p.As(""))
}

// shut waits for the running requests, and sends no further ones to a peer.
func (l *library) shut(p *Peer) {
	l.using.Lock()
	defer l.using.Unlock()
	l.doors = slices.DeleteFunc(l.doors, func(door *Peer) bool { return door.Name == p.Name })
}

// through makes a request through a random peer.
func (l *library) through(request func(*Peer) error) error {
	l.using.RLock()
	defer l.using.RUnlock()
	p := l.doors[rand.IntN(len(l.doors))]
	if err := request(p); err != nil {
		return fmt.Errorf("through %s: %w", p.Name, err)
	}
	return nil
}

func (l *library) add(p *Peer, seed uint64, size int) error {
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
func (l *library) takeAny() (cid string) {
	l.using.Lock()
	defer l.using.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	i := rand.IntN(len(l.files))
	cid = l.files[i].cid
	l.files = slices.Delete(l.files, i, i+1)
	return cid
}

func (l *library) list() []libraryFile {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.files)
}

func (l *library) bytes() (sum uint64) {
	for _, f := range l.list() {
		sum += uint64(f.size)
	}
	return sum
}

func (l *library) readAny(p *Peer) error {
	defer l.reads.Add(1)
	files := l.list()
	f := files[rand.IntN(len(files))]
	return visit(p.http, p.Gateway+"/ipfs/"+f.cid, f.content())
}

func (l *library) awaitReads(t testing.TB, n int64) {
	t.Helper()
	before := l.reads.Load()
	Eventually(t, 2*time.Minute, func() error {
		if made := l.reads.Load() - before; made < n {
			return fmt.Errorf("%d reads, want %d", made, n)
		}
		return nil
	})
}

// libraryLoad has clients that read the files, and clients that add small ones.
type libraryLoad struct {
	library          *library
	readers, writers *clients
}

func (l *library) startLoad(t testing.TB) *libraryLoad {
	load := &libraryLoad{library: l, readers: newClients(t, 0)}
	t.Cleanup(load.readers.expectNoFailures)
	for i := range 4 {
		load.readers.run(fmt.Sprint("reader ", i), readInterval,
			func(int) error { return l.through(l.readAny) })
	}
	load.startWriters(t)
	return load
}

func (load *libraryLoad) startWriters(t testing.TB) {
	load.writers = newClients(t, 0)
	t.Cleanup(load.writers.expectNoFailures)
	load.writers.run("writer", 200*time.Millisecond, func(int) error {
		return load.library.through(func(p *Peer) error {
			return load.library.add(p, rand.Uint64(), 8<<10)
		})
	})
}

func (load *libraryLoad) stop() {
	load.writers.stop()
	load.readers.stop()
}
