package bitswapserver

import (
	"strconv"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/network"
)

func TestQueueIsBounded(t *testing.T) {
	free := maxQueued
	for _, want := range []int{maxQueued, 2 * ownPlaces, ownPlaces} {
		if total := fillAndEmpty(t, &free); total != want {
			t.Errorf("the queue held %d replies, want %d", total, want)
		}
	}
}

func fillAndEmpty(t *testing.T, free *int) (total int) {
	q := newQueue()
	for i := range 2 * maxQueued {
		c := blocks.NewBlock([]byte(strconv.Itoa(i))).Cid()
		block := blockReply(c, 1<<10)
		for _, r := range []reply{{cid: c, kind: have}, block, block, {cid: c, kind: have}} {
			q.add(r, free)
		}
	}
	for batch := q.takeBatch(); batch != nil; batch = q.takeBatch() {
		total += len(batch)
		if len(batch)<<10 > batchBytes || batch[0].kind != wholeBlock {
			t.Fatalf("a batch has %d replies of the kind %d", len(batch), batch[0].kind)
		}
	}
	return total
}

type numberedConn struct {
	network.Conn
	number int
}

func (c numberedConn) ID() string   { return strconv.Itoa(c.number) }
func (numberedConn) IsClosed() bool { return false }

func TestFramesShrinkWithTheConnections(t *testing.T) {
	const conns, framesInYamux = 1000, 64
	var f frameSizer
	held := 0
	for i := range conns {
		held += framesInYamux * f.size(numberedConn{number: i}, largeFrame)
	}
	if limit := 88<<20 + conns*256<<10; held > limit {
		t.Errorf("yamux may hold %d bytes, want at most %d", held, limit)
	}
	for i := range conns {
		f.forget(numberedConn{number: i})
	}
	if got := f.size(numberedConn{}, largeFrame); got != largeFrame {
		t.Errorf("the only connection gets frames of %d bytes, want %d", got, largeFrame)
	}
}
