package spill

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/pins/placement"
)

// disk is a member with space for some blocks.
type disk struct {
	blockstore.Blockstore
	freeSpace int
	frozen    atomic.Bool
	hangs     bool      // a hold never ends
	ended     chan bool // whether its spill was settled
}

func newDisk(freeSpace int) *disk {
	store := blockstore.NewBlockstore(dssync.MutexWrap(datastore.NewMapDatastore()))
	return &disk{Blockstore: store, freeSpace: freeSpace, ended: make(chan bool, 1)}
}

func (d *disk) Put(ctx context.Context, all []block.Block) error {
	if d.frozen.Load() {
		<-ctx.Done()
	}
	if len(all) > d.freeSpace {
		return blocks.ErrFull
	}
	d.freeSpace -= len(all)
	return d.PutMany(ctx, all)
}

func (d *disk) Whole(ctx context.Context, c clusterapi.Cid) (bool, error) {
	return d.Has(ctx, c.Cid)
}
func (d *disk) Hold(ctx context.Context, _ clusterapi.Pin, _ time.Duration) (Size, error) {
	switch {
	case d.hangs:
		<-ctx.Done()
		return Size{}, ctx.Err()
	case d.freeSpace == 0:
		return Size{}, blocks.ErrFull
	}
	return Size{Bytes: 1}, nil
}
func (d *disk) End(_ context.Context, settled bool) { d.ended <- settled }

// source is a peer with space for two blocks. All other members claim to have plenty.
type source struct {
	*Spiller
	own    *disk
	stored []cid.Cid
}

func newSource(t *testing.T, others ...*disk) *source {
	s := &source{own: newDisk(2)}
	var cluster placement.Cluster
	disks, addrs := make(map[peer.ID]*disk), make(map[string]string)
	for i, d := range others {
		id := peer.ID(fmt.Sprint("member", i))
		server := httptest.NewServer(Handler(func() Space { return d }))
		t.Cleanup(server.Close)
		disks[id], addrs[id.String()] = d, server.Listener.Addr().String()
		cluster.Members = append(cluster.Members, placement.Member{ID: id, Size: 1000, FreeSpace: 1000})
	}
	connect := func(ctx context.Context, network, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, addrs[strings.TrimSuffix(addr, ":80")])
	}
	s.Spiller = Begin(t.Context(), Options{ID: "self", Blocks: s.own.Blockstore,
		Transport: &http.Transport{DialContext: connect, DisableKeepAlives: true},
		Cluster:   func(context.Context) (placement.Cluster, error) { return cluster, nil },
		Alive:     func(id peer.ID) bool { return !disks[id].frozen.Load() },
		MaySpill:  func(context.Context) (bool, error) { return true, nil }})
	t.Cleanup(s.End)
	return s
}

// store stores some more blocks.
func (s *source) store(ctx context.Context, n int) error {
	for range n {
		next := []block.Block{block.NewBlock(fmt.Append(nil, len(s.stored)))}
		here := func(ctx context.Context) error { return s.own.Put(ctx, next) }
		if err := s.Put(ctx, next, here); err != nil {
			return err
		}
		s.stored = append(s.stored, next[0].Cid())
	}
	return nil
}

func TestAllBlocksFollowToTheNextTarget(t *testing.T) {
	first, second := newDisk(4), newDisk(4)
	b := newSource(t, first, second)
	if err := b.store(t.Context(), 4); err != nil {
		t.Fatal(err)
	}
	next := first
	if b.Target() == "member0" {
		next = second
	}
	next.freeSpace = 6
	if err := b.store(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	for i, c := range b.stored {
		if has, err := next.Has(t.Context(), c); err != nil || !has {
			t.Errorf("the second target is missing block %d, %v", i, err)
		}
	}
	if err := b.store(t.Context(), 1); !IsFull(err) {
		t.Errorf("a block that fits nowhere: %v", err)
	}
}

// Repeated blocks take no space, so they must take no memory, and must not be sent again.
func TestRepeatedBlocksCountOnce(t *testing.T) {
	b := newSource(t, newDisk(4))
	same := []block.Block{block.NewBlock([]byte("zeros"))}
	for range 1000 {
		err := b.Put(t.Context(), same, func(ctx context.Context) error {
			return b.own.PutMany(ctx, same)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := b.store(t.Context(), 3); err != nil || !b.Used() {
		t.Errorf("four distinct blocks have not moved to a target with space for them: %v", err)
	}
}

func TestFrozenTargetEndsTheUpload(t *testing.T) {
	target := newDisk(10)
	b := newSource(t, target)
	if err := b.store(t.Context(), 3); err != nil {
		t.Fatal(err)
	}
	target.frozen.Store(true)
	if err := b.store(t.Context(), 1); !errors.Is(err, ErrTargetLost) {
		t.Errorf("got %v, want %v", err, ErrTargetLost)
	}
}

func TestTargetLearnsOfAnUnknownOutcome(t *testing.T) {
	for _, inDoubt := range []bool{false, true} {
		target := newDisk(10)
		b := newSource(t, target)
		if err := b.store(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		b.NoteCommit(inDoubt)
		b.End()
		if settled := <-target.ended; settled == inDoubt {
			t.Errorf("a commit with doubt=%v leaves a spill with settled=%v", inDoubt, settled)
		}
	}
}
