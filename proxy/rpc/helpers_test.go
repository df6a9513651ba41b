package rpc

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/peer/ipfs"
)

// mapPinset is a Pinset in a map. It fetches blocks before it commits a pin, as the real one does.
type mapPinset struct {
	dag ipld.DAGService

	mu    sync.Mutex
	pins  map[cid.Cid]clusterapi.Pin
	await func(context.Context) error // returned by Pin and Update
	early error                       // returned by every call
	slow  time.Duration               // duration of a fetch
	fetch func()                      // called by each fetch; may be nil
}

func newMapPinset(dag ipld.DAGService) *mapPinset {
	return &mapPinset{dag: dag, pins: make(map[cid.Cid]clusterapi.Pin),
		await: func(context.Context) error { return nil }}
}

// behave changes the fields of the pinset.
func (s *mapPinset) behave(change func(*mapPinset)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(s)
}

func (s *mapPinset) failure(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return errors.Join(s.early, ctx.Err())
}

func (s *mapPinset) State(ctx context.Context) (state.ReadOnly, error) {
	if err := s.failure(ctx); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *mapPinset) ClaimsRecursively(ctx context.Context, c cid.Cid) (bool, error) {
	if err := s.failure(ctx); err != nil {
		return false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	p, ok := s.pins[c]
	return ok && p.MaxDepth != 0 && !p.ExpiredAt(time.Now()), nil
}

func (s *mapPinset) PinAndCommit(ctx context.Context, c cid.Cid, mode clusterapi.PinMode,
	name string, stored bool) (func(context.Context) error, error) {
	if err := s.failure(ctx); err != nil {
		return nil, err
	}
	if !stored && s.fetch != nil {
		s.fetch()
	}
	if !stored && s.slow > 0 {
		<-time.After(s.slow)
	}
	if !stored && mode == clusterapi.PinModeRecursive {
		if err := merkledag.FetchGraph(ctx, c, s.dag); err != nil {
			return nil, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pins[c] = clusterapi.PinWithOpts(clusterapi.NewCid(c),
		clusterapi.PinOptions{Name: name, Mode: mode})
	return s.await, nil
}

func (s *mapPinset) Update(ctx context.Context, from, to cid.Cid,
	unpin bool) (func(context.Context) error, error) {
	if err := s.failure(ctx); err != nil {
		return nil, err
	}
	if err := merkledag.FetchGraph(ctx, to, s.dag); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	pin := s.pins[from]
	pin.Cid = clusterapi.NewCid(to)
	s.pins[to] = pin
	if unpin {
		delete(s.pins, from)
	}
	return s.await, nil
}

func (s *mapPinset) Unpin(ctx context.Context, c cid.Cid) error {
	if err := s.failure(ctx); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.pins[c]; !ok {
		return state.ErrNotFound
	}
	delete(s.pins, c)
	return nil
}

func (*mapPinset) Now() time.Time { return time.Now() }

func (s *mapPinset) Get(_ context.Context, c clusterapi.Cid) (clusterapi.Pin, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p, ok := s.pins[c.Cid]; ok {
		return p, nil
	}
	return clusterapi.Pin{}, state.ErrNotFound
}

func (s *mapPinset) Has(_ context.Context, c clusterapi.Cid) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, ok := s.pins[c.Cid]
	return ok, nil
}

func (s *mapPinset) List(ctx context.Context, out chan<- clusterapi.Pin) error {
	defer close(out)
	for _, p := range s.all() {
		select {
		case out <- p:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (s *mapPinset) all() (pins []clusterapi.Pin) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.pins {
		pins = append(pins, p)
	}
	return pins
}

// branch makes a node with data and links to others.
func branch(t testing.TB, data string, children ...ipld.Node) *merkledag.ProtoNode {
	t.Helper()
	n := merkledag.NodeWithData([]byte(data))
	for _, child := range children {
		if err := n.AddNodeLink(child.Cid().String(), child); err != nil {
			t.Fatal(err)
		}
	}
	return n
}

// newNode opens a real node without network, and returns the directory of its repository.
func newNode(t testing.TB,
	configure ...func(*kuboconfig.Config)) (node *core.IpfsNode, dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "ipfs")
	node, err := ipfs.Open(context.Background(), ipfs.Options{
		Dir: dir, CloseTimeout: 10 * time.Second,
		BuildConfig: func(conf *kuboconfig.Config) (map[string]any, error) {
			conf.Addresses.Swarm = []string{"/ip4/127.0.0.1/tcp/0"}
			for _, change := range configure {
				change(conf)
			}
			return kuboconfig.ToMap(conf)
		},
	})
	if err != nil {
		t.Fatalf("open node: %v", err)
	}
	t.Cleanup(func() {
		if err := ipfs.Close(node); err != nil {
			t.Errorf("close node: %v", err)
		}
	})
	return node, dir
}
