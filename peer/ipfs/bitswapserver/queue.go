package bitswapserver

import (
	"slices"

	"github.com/ipfs/boxo/bitswap/message"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// Each client's queue has ownPlaces for replies. Helia wants all leaves of its files at once, and
	// never repeats a want. A queue may therefore grow to maxQueued, while sharedPlaces last. They
	// take about 8 MiB. Further replies are dropped.
	ownPlaces    = 1536
	maxQueued    = 32 << 10
	sharedPlaces = 64 << 10
	// batchBytes bounds a message with more than one reply.
	batchBytes = 64 << 10
)

type replyKind uint8

const (
	dontHave replyKind = iota
	have
	wholeBlock
)

// reply answers one want. It holds no data.
type reply struct {
	cid       cid.Cid
	blockSize int32 // of a wholeBlock
	kind      replyKind
}

func repliesOf(m message.BitSwapMessage) []reply {
	var replies []reply
	for _, c := range m.DontHaves() {
		replies = append(replies, reply{cid: c, kind: dontHave})
	}
	for _, c := range m.Haves() {
		replies = append(replies, reply{cid: c, kind: have})
	}
	for _, b := range m.Blocks() {
		replies = append(replies, reply{b.Cid(), int32(len(b.RawData())), wholeBlock})
	}
	return replies
}

// queue holds the unsent replies to one client, one for each CID. The outbox's lock guards it.
type queue struct {
	order   []cid.Cid
	replies map[cid.Cid]reply
	added   chan struct{} // wakes the sender
	// borrowed is the number of shared places. The queue keeps them, because its map never shrinks.
	borrowed int
}

func newQueue() *queue {
	return &queue{replies: map[cid.Cid]reply{}, added: make(chan struct{}, 1)}
}

// add reports whether it has queued the reply. A reply replaces one of a lower kind. free is the
// number of unused shared places.
func (q *queue) add(r reply, free *int) bool {
	earlier, queued := q.replies[r.cid]
	if queued && earlier.kind >= r.kind || !queued && !q.findPlace(free) {
		return false
	}
	if !queued {
		q.order = append(q.order, r.cid)
	}
	q.replies[r.cid] = r
	syncs.Notify(q.added)
	return true
}

func (q *queue) findPlace(free *int) bool {
	if len(q.order) < ownPlaces+q.borrowed {
		return true
	}
	if len(q.order) >= maxQueued || *free == 0 {
		return false
	}
	*free--
	q.borrowed++
	return true
}

func (q *queue) removeCancelled(wants []message.Entry) {
	for _, want := range wants {
		if want.Cancel {
			delete(q.replies, want.Cid)
		}
	}
	if len(q.replies) < len(q.order) {
		q.order = slices.DeleteFunc(q.order, func(c cid.Cid) bool {
			_, queued := q.replies[c]
			return !queued
		})
	}
}

// takeBatch removes and returns the replies of the next message.
func (q *queue) takeBatch() []reply {
	var batch []reply
	size := 0
	for _, c := range q.order {
		r := q.replies[c]
		size += c.ByteLen() + int(r.blockSize)
		if size > batchBytes && len(batch) > 0 {
			break
		}
		batch = append(batch, r)
		delete(q.replies, c)
	}
	q.order = slices.Delete(q.order, 0, len(batch))
	return batch
}
