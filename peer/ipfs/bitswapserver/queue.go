package bitswapserver

import (
	"context"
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
	// hintedReplies is how far a queue is read ahead.
	hintedReplies = 16
	// replyOverhead is for the tags and lengths of a reply's fields.
	replyOverhead = 8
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
	hinted    bool
}

func blockReply(c cid.Cid, size int) reply {
	return reply{cid: c, blockSize: int32(size), kind: wholeBlock}
}

// size returns about how many bytes the reply takes in a message.
func (r reply) size() int { return r.cid.ByteLen() + int(r.blockSize) + replyOverhead }

func repliesOf(m message.BitSwapMessage) []reply {
	var replies []reply
	for _, c := range m.DontHaves() {
		replies = append(replies, reply{cid: c, kind: dontHave})
	}
	for _, c := range m.Haves() {
		replies = append(replies, reply{cid: c, kind: have})
	}
	for _, b := range m.Blocks() {
		replies = append(replies, blockReply(b.Cid(), len(b.RawData())))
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

	refused    map[cid.Cid]struct{} // the replies for which refuseBatch has returned dontHave
	cancelWait context.CancelFunc   // ends the sender's wait for the rate
}

func newQueue() *queue {
	return &queue{replies: map[cid.Cid]reply{}, added: make(chan struct{}, 1),
		refused: map[cid.Cid]struct{}{}, cancelWait: func() {}}
}

// add reports whether it has queued the reply. A reply replaces one of a lower kind. free is the
// number of unused shared places.
func (q *queue) add(r reply, free *int) bool {
	if _, refused := q.refused[r.cid]; refused { // a repeated want gets another refusal
		delete(q.refused, r.cid)
		syncs.Notify(q.added)
	}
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
			q.remove(want.Cid)
		}
	}
	q.compact()
}

func (q *queue) removeAll() {
	q.order = nil
	clear(q.replies)
	clear(q.refused)
	q.cancelWait()
}

// remove leaves the CID in the order.
func (q *queue) remove(c cid.Cid) {
	delete(q.replies, c)
	delete(q.refused, c)
}

// compact takes the CIDs of removed replies out of the order.
func (q *queue) compact() {
	if len(q.replies) < len(q.order) {
		q.order = slices.DeleteFunc(q.order, func(c cid.Cid) bool {
			_, queued := q.replies[c]
			return !queued
		})
	}
}

// nextBatch returns the number and the size of the replies of the next message.
func (q *queue) nextBatch() (count, size int) {
	for _, c := range q.order {
		larger := size + q.replies[c].size()
		if larger > batchBytes && count > 0 {
			break
		}
		count, size = count+1, larger
	}
	return count, size
}

// takeBatch removes and returns the replies of the next message.
func (q *queue) takeBatch() []reply {
	var batch []reply
	count, _ := q.nextBatch()
	for _, c := range q.order[:count] {
		batch = append(batch, q.replies[c])
		q.remove(c)
	}
	q.order = slices.Delete(q.order, 0, count)
	return batch
}

// takeHints returns the blocks of the next replies that fill a message alone, each only once. The
// smaller blocks of a message are read together anyway.
func (q *queue) takeHints() (next []cid.Cid) {
	for _, c := range q.order[:min(len(q.order), hintedReplies)] {
		_, refused := q.refused[c]
		if r := q.replies[c]; r.blockSize >= batchBytes && !r.hinted && !refused {
			r.hinted = true
			q.replies[c], next = r, append(next, c)
		}
	}
	return next
}

// refuseBatch returns a message with dontHave for the replies that it has not yet refused. The
// other kinds stay queued until the allowance has refilled and the peer knows the rules, because
// kubo never repeats a want that has had a reply.
func (q *queue) refuseBatch() []reply {
	if len(q.refused) == len(q.order) {
		return nil
	}
	var batch []reply
	size := 0
	for _, c := range q.order {
		if _, refused := q.refused[c]; refused {
			continue
		}
		refusal := reply{cid: c, kind: dontHave}
		if size += refusal.size(); size > batchBytes {
			break
		}
		batch = append(batch, refusal)
		if q.refused[c] = struct{}{}; q.replies[c].kind == dontHave {
			q.remove(c)
		}
	}
	q.compact()
	return batch
}
